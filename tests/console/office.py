"""The secured cluster on which the browser tests act. OWNER may do everything, and READER may only read."""

from playwright.sync_api import expect

from locators import button, dialog, region
from secured import User, password
from stores import SESSION_TIMEOUT

OWNER, READER = "alice", "bob"
CLUSTER_OPTIONS = {
    "strom.http.listen": "localhost:0",
    "strom.http.writes": "true",
    "datalake.format": "iceberg",
    "strom.lake.tiering": "builtin",
    SESSION_TIMEOUT: "20s",
}


class Office:
    def __init__(self, cluster):
        self.cluster = cluster
        security = cluster.home / "security"
        admin, self.owner = (User(cluster, name, security / "ca.pem") for name in ("admin", OWNER))
        admin.environment["STROM_PASSWORD"] = (security / "admin.password").read_text().strip()
        for name, operation in ((OWNER, "all"), (READER, "read")):
            (cluster.home / "password").write_text(password(name))
            admin.strom("user", "create", name, "--new-password-file", cluster.home / "password")
            admin.grant(name, operation, "--cluster")
        self.port = cluster.log("coordinator").rpartition("url=https://")[2].split()[0].rpartition(":")[2].rstrip("/")

    def visit(self, page, path, user=OWNER):
        """A page keeps the user of its first visit."""
        if page.url == "about:blank":
            page.goto(f"https://{user}:{password(user)}@localhost:{self.port}/#/{path}")
        else:
            page.evaluate("path => location.hash = `#/${path}`", path)

    def create(self, table, columns, *arguments, rows=()):
        self.owner.strom("table", "create", table, "--column", columns, *arguments)
        if rows:
            self.owner.write(table, rows, "upsert" if "--primary-key" in arguments else "append")

    def scan(self, table):
        return self.owner.rows("scan", table)

    def tables(self):
        return self.owner.strom("table", "list").split()


def fill(scope, **values):
    """Fills fields by label, in which _ stands for a space."""
    for label, value in values.items():
        scope.get_by_label(label.replace("_", " "), exact=True).fill(str(value))


def submit(page, report, confirm=None):
    """Submits the open dialog, and waits for its report. With `confirm`, the dialog must insist on that name."""
    form = dialog(page)
    send = form.locator("[type=submit]")
    if confirm:
        name = form.get_by_label(f"Type {confirm} to confirm")
        name.fill(confirm[:-1])
        name.press("Enter")
        expect(send).to_be_disabled()
        name.fill(confirm)
    send.click()
    expect(region(page, "Last action")).to_contain_text(report)
    expect(page.get_by_role("dialog")).to_have_count(0)


def expect_refusal(page, message):
    dialog(page).locator("[type=submit]").click()
    expect(dialog(page).get_by_role("alert")).to_contain_text(message)


def expect_unavailable(page, action, reason):
    expect(button(page, action)).to_be_disabled()
    button(page, action).press("Enter")
    expect(dialog(page)).to_contain_text(reason)
    button(dialog(page), "Close").press("Enter")


def choose_file(page, name, text):
    file = {"name": name, "mimeType": "text/plain", "buffer": text.encode()}
    dialog(page).get_by_label("File", exact=True).set_input_files(file)
