import { render, type VNode } from "preact";
import { loginMethods } from "./lib/api.ts";
import { watchConnection } from "./lib/connection.ts";
import { startRouter } from "./lib/router.ts";
import { restorePage } from "./lib/sign-on.ts";
import { Login } from "./login.tsx";
import { Shell } from "./shell.tsx";

function App(): VNode {
  const methods = loginMethods.value;
  return methods === undefined ? <Shell /> : <Login methods={methods} />;
}

startRouter();
restorePage();
void watchConnection();
render(<App />, document.getElementById("app") as HTMLElement);
