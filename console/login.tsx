/** The form that replaces the console while the broker demands a login. */
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { RequestError } from "./lib/api.ts";
import { runningCount } from "./lib/results.ts";
import { basic, isSignedOn, logIn, session } from "./lib/session.ts";
import { resumeSignOn, signOn, signOnError } from "./lib/sign-on.ts";
import { Button, Segments } from "./ui/button.tsx";
import { TextField } from "./ui/fields.tsx";
import { Logo } from "./ui/icon.tsx";
import { Card } from "./ui/layout.tsx";
import { Notice } from "./ui/status.tsx";

export function Login({ methods }: { methods: readonly string[] }): VNode {
  const hasSignOn = methods.includes("sign-on");
  useEffect(() => {
    document.title = "Log in · Ottla";
    document.querySelector<HTMLElement>(hasSignOn ? "button" : "input")?.focus();
  }, []);
  // Leaving the page would lose the result of an action that is still running.
  const isIdle = runningCount.value === 0;
  useEffect(() => {
    if (isIdle && hasSignOn && isSignedOn()) resumeSignOn();
  }, [isIdle]);
  return (
    <main class="login">
      <Card padded>
        <div class="row">
          <Logo />
          <h1>Log in to Ottla</h1>
        </div>
        {session.value && <Notice tone="info">Your session has ended.</Notice>}
        {!session.value && signOnError !== undefined && (
          <Notice tone="bad" alert>
            <strong>Single sign-on failed:</strong> {signOnError}.
          </Notice>
        )}
        {hasSignOn && (
          <>
            <Button kind="primary" label="Log in with single sign-on" onClick={signOn} />
            <p class="login-divider soft">or</p>
          </>
        )}
        <SecretForm methods={methods.filter((each) => each !== "sign-on")} isOnlyWay={!hasSignOn} />
      </Card>
    </main>
  );
}

function SecretForm(props: { methods: readonly string[]; isOnlyWay: boolean }): VNode {
  const { isOnlyWay, methods } = props;
  const [method, setMethod] = useState(methods.includes("password") ? "Password" : "Token");
  const [user, setUser] = useState("");
  const [secret, setSecret] = useState("");
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<string>();
  const isToken = method === "Token";
  async function submit(): Promise<void> {
    setBusy(true);
    setError(undefined);
    try {
      await logIn(isToken ? `Bearer ${secret.trim()}` : basic(user, secret));
    } catch (thrown) {
      const isWrong = !isToken && thrown instanceof RequestError && thrown.status === 401;
      setError(isWrong ? "The user name or the password is wrong." : (thrown as Error).message);
      setBusy(false);
      // The button lost the focus while it was disabled.
      document.querySelector<HTMLElement>("input[type=password]")?.focus();
    }
  }
  return (
    <>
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
        <Button submit {...(isOnlyWay && { kind: "primary" })} label="Log in" disabled={busy} />
      </form>
    </>
  );
}
