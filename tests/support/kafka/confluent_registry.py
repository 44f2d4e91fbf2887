"""A stand-in for the read routes of Confluent's schema registry. Tests change its content directly."""

import http.server
import json
import re
import threading
import urllib.parse


class ConfluentRegistry:
    """`max_page` is its schema.search.max.limit. Without `lists_schemas` it lacks GET /schemas, as old releases do."""

    def __init__(self, max_page=1000, lists_schemas=True, authorization=None):
        self.max_page, self.lists_schemas, self.authorization = max_page, lists_schemas, authorization
        self.versions, self.deleted, self.configs = {}, set(), {"": {"compatibilityLevel": "BACKWARD"}}
        self.requests, self.down = [], False
        self.lock = threading.Lock()
        registry = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def do_GET(self):
                with registry.lock:
                    registry.requests.append(self.path)
                    status, document = registry.answer(self.path, self.headers.get("Authorization"))
                body = json.dumps(document).encode()
                self.send_response(status)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server.server_port}"

    def __enter__(self):
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()

    def add(self, subject, version, schema_id, schema, **members):
        with self.lock:
            self.versions[subject, version] = {
                "subject": subject,
                "version": version,
                "id": schema_id,
                "schema": schema,
                **members,
            }

    def answer(self, target, authorization):
        if self.down:
            return 500, {"error_code": 50001, "message": "the store is down"}
        if authorization != self.authorization:
            return 401, {"error_code": 401, "message": "no login"}
        url = urllib.parse.urlsplit(target)
        query = dict(urllib.parse.parse_qsl(url.query))
        route = [urllib.parse.unquote(part) for part in url.path.split("/")[1:]]
        if route[0] == "config":
            return self.found(self.configs.get(route[1] if route[1:] else ""), 40408)
        if route[:2] == ["schemas", "ids"]:
            return self.found(next((one for one in self.versions.values() if one["id"] == int(route[2])), None), 40403)
        visible = [one for key, one in sorted(self.versions.items()) if query.get("deleted") == "true" or key not in self.deleted]
        return self.list(route, query, visible)

    def list(self, route, query, visible):
        match route:
            case ["schemas"] if self.lists_schemas:
                offset, limit = int(query.get("offset", 0)), min(int(query.get("limit", 1000)), self.max_page)
                return 200, [one for one in visible if not one["subject"].startswith(":.")][offset : offset + limit]
            case ["contexts"]:
                return 200, sorted({".", *(found[1] for one in visible if (found := re.match(":(.*):", one["subject"])))})
            case ["subjects"]:
                return 200, sorted({one["subject"] for one in visible})
            case ["subjects", subject, "versions"]:
                return self.found([one["version"] for one in visible if one["subject"] == subject], 40401)
            case ["subjects", subject, "versions", version]:
                return self.found(
                    next((one for one in visible if (one["subject"], one["version"]) == (subject, int(version))), None), 40402
                )
        return self.found(None, 404)

    @staticmethod
    def found(document, absence):
        return (200, document) if document else (404, {"error_code": absence, "message": "not found"})
