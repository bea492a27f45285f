import { render, type VNode } from "preact";
import { loginMethods } from "./lib/api.ts";
import { watchConnection } from "./lib/connection.ts";
import { keepResultsAcrossLogins } from "./lib/kept-results.ts";
import { startRouter } from "./lib/router.ts";
import { restorePage } from "./lib/sign-on.ts";
import { Login } from "./login.tsx";
import { Shell } from "./shell.tsx";
import { Results } from "./ui/results.tsx";

function App(): VNode {
  const methods = loginMethods.value;
  return (
    <>
      {methods === undefined ? <Shell /> : <Login methods={methods} />}
      <Results />
    </>
  );
}

startRouter();
restorePage();
keepResultsAcrossLogins();
void watchConnection();
render(<App />, document.getElementById("app") as HTMLElement);
