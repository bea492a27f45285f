/** The form that replaces the console while the broker demands a login. */
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { RequestError } from "./lib/api.ts";
import { basic, logIn, session } from "./lib/session.ts";
import { Button, Segments } from "./ui/button.tsx";
import { TextField } from "./ui/fields.tsx";
import { Logo } from "./ui/icon.tsx";
import { Card } from "./ui/layout.tsx";
import { Notice } from "./ui/status.tsx";

export function Login({ methods }: { methods: readonly string[] }): VNode {
  const [method, setMethod] = useState(methods.includes("password") ? "Password" : "Token");
  const [user, setUser] = useState("");
  const [secret, setSecret] = useState("");
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<string>();
  const isToken = method === "Token";
  useEffect(() => {
    document.title = "Log in · Ottla";
    document.querySelector("input")?.focus();
  }, []);
  async function submit(): Promise<void> {
    setBusy(true);
    setError(undefined);
    try {
      await logIn(isToken ? `Bearer ${secret.trim()}` : basic(user, secret));
    } catch (thrown) {
      const isWrong = !isToken && thrown instanceof RequestError && thrown.status === 401;
      setError(isWrong ? "The user name or the password is wrong." : (thrown as Error).message);
      setBusy(false);
    }
  }
  return (
    <main class="login">
      <Card padded>
        <div class="row">
          <Logo />
          <h1>Log in to Ottla</h1>
        </div>
        {session.value && <Notice tone="info">Your session has ended.</Notice>}
        {methods.length > 1 && (
          <Segments
            label="Log in with"
            options={["Password", "Token"]}
            value={method}
            onChange={setMethod}
          />
        )}
        <form
          class="stack"
          onSubmit={(event) => {
            event.preventDefault();
            if (!busy) void submit();
          }}
        >
          {!isToken && (
            <TextField
              label="User name"
              autocomplete="username"
              required
              value={user}
              onChange={setUser}
            />
          )}
          <TextField
            label={method}
            secret
            required
            autocomplete={isToken ? "off" : "current-password"}
            value={secret}
            onChange={setSecret}
          />
          {error !== undefined && (
            <Notice tone="bad" alert>
              {error}
            </Notice>
          )}
          <Button submit kind="primary" label="Log in" disabled={busy} />
        </form>
      </Card>
    </main>
  );
}
