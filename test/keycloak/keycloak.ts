/** Runs Keycloak from Maven Central on loopback. Needs `mvn`, `tar`, and Java 25 in JAVA_HOME. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { freePort } from "../../tools/support/free-port.ts";

const VERSION = "26.7.3";

export interface Keycloak {
  readonly url: string;
  /** Calls the admin API, below `/admin/realms`. */
  call<Result>(method: string, path: string, body?: unknown): Promise<Result>;
  stop(): Promise<void>;
}

/** Its administrator is `admin`, with the password `admin`. */
export async function startKeycloak(directory: string, publicUrl: string): Promise<Keycloak> {
  const artifact = `-Dartifact=org.keycloak:keycloak-quarkus-dist:${VERSION}:tar.gz`;
  const options = { cwd: directory, stdio: "inherit" } as const;
  execFileSync(
    "mvn",
    ["-q", "-B", "dependency:copy", artifact, `-DoutputDirectory=${directory}`],
    options,
  );
  execFileSync("tar", ["xzf", `keycloak-quarkus-dist-${VERSION}.tar.gz`], options);
  const port = await freePort();
  const flags = [
    "--http-host=127.0.0.1",
    `--http-port=${port}`,
    `--hostname=${publicUrl}`,
    "--proxy-headers=xforwarded",
  ];
  const child = spawn(
    join(directory, `keycloak-${VERSION}`, "bin", "kc.sh"),
    ["start-dev", ...flags],
    {
      env: {
        ...process.env,
        KC_BOOTSTRAP_ADMIN_USERNAME: "admin",
        KC_BOOTSTRAP_ADMIN_PASSWORD: "admin",
        JAVA_OPTS_APPEND: "-XX:TieredStopAtLevel=1",
      },
      stdio: ["ignore", "pipe", "inherit"],
    },
  );
  const closed = once(child, "close");
  let log = "";
  await new Promise<void>((resolve, reject) => {
    child.stdout.on("data", (chunk: Buffer) => {
      log += chunk;
      if (log.includes("Listening on")) resolve();
    });
    closed.then(
      () => reject(new Error(`Keycloak did not start; it needs Java 25 in JAVA_HOME\n${log}`)),
      reject,
    );
  });
  const url = `http://127.0.0.1:${port}`;
  const send = async (path: string, init: RequestInit) => {
    const response = await fetch(url + path, init);
    const text = await response.text();
    if (!response.ok) throw new Error(`${path}: ${response.status} ${text}`);
    return text === "" ? undefined : JSON.parse(text);
  };
  const login = new URLSearchParams(
    "grant_type=password&client_id=admin-cli&username=admin&password=admin",
  );
  return {
    url,
    async call(method, path, body) {
      const tokens = await send("/realms/master/protocol/openid-connect/token", {
        method: "POST",
        body: login,
      });
      const headers = {
        authorization: `Bearer ${tokens.access_token}`,
        "content-type": "application/json",
      };
      return await send(`/admin/realms${path}`, { method, headers, body: JSON.stringify(body) });
    },
    async stop() {
      child.kill();
      await closed;
    },
  };
}
