// The documents of the schema registry's routes.
import type { Page } from "./types";

export interface SubjectVersion {
  version: number;
  id: number;
  deleted: boolean;
}

export interface Subjects extends Page {
  subjects: { name: string; version_count: number; current: SubjectVersion }[];
}

export interface RegisteredSchema extends SubjectVersion {
  type: "AVRO" | "JSON" | "PROTOBUF";
  text: string;
  /** Why pipelines cannot decode records with it. */
  warning: string | null;
  references: { name: string; subject: string; version: number }[];
}

export interface Subject {
  compatibility: string;
  mode: string;
  versions: SubjectVersion[];
  schema: RegisteredSchema | null;
}
