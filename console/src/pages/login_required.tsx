// Replaces the whole console once the server rejects the browser's credentials.
import { Card, Empty, PageHeader } from "../ui/basics";

export function LoginRequiredPage() {
  return (
    <main class="stack">
      <PageHeader title="Login required" />
      <Card>
        <Empty title="The server no longer accepts your login">Your password has changed, or your user was dropped.</Empty>
        <footer class="row">
          <button type="button" class="primary" onClick={() => location.reload()}>
            Log in again
          </button>
        </footer>
      </Card>
    </main>
  );
}
