// Seeded input for property tests. STROM_TEST_SEED selects another sequence.
export class Random {
  private state = Number(process.env.STROM_TEST_SEED ?? 1);

  below(limit: number): number {
    this.state = (Math.imul(this.state, 1664525) + 1013904223) >>> 0;
    return Math.floor((this.state / 2 ** 32) * limit);
  }

  list<T>(maxLength: number, make: () => T): T[] {
    return Array.from({ length: this.below(maxLength + 1) }, make);
  }

  text(): string {
    const pieces = [..."ab1 =+-@,;\"'\t\r\n%/?#&.*\\<>é😀＝", "--", "/*", "*/", "select"];
    return this.list(8, () => pieces[this.below(pieces.length)]).join("");
  }
}
