/** The three calls to the Kubernetes API that the chart's tasks need, as the pod's service account. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { json } from "node:stream/consumers";

const ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount";
const TIMEOUT_MS = 30_000;

export type Log = (line: string) => void;

/** In a path, `{namespace}` stands for the pod's namespace. */
export interface KubernetesApi {
  /** The API server's time in its last answer. It shows whether the pod's clock is wrong. */
  readonly answeredAtMs?: number | undefined;
  /** Resolves to undefined if the object does not exist. */
  get<Result>(path: string): Promise<Result | undefined>;
  create(path: string, object: object): Promise<void>;
  /** A JSON merge patch, in which null deletes a key. */
  patch(path: string, changes: object): Promise<void>;
}

export class KubernetesError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

export function inClusterApi(): KubernetesApi {
  let answeredAtMs: number | undefined;
  const call = async (method: string, path: string, body?: object): Promise<unknown> => {
    const response = await send(method, path, body);
    answeredAtMs = Date.parse(response.headers.date ?? "") || undefined;
    const answer = (await json(response)) as { readonly message?: string };
    const status = response.statusCode ?? 0;
    if (status >= 300) throw new KubernetesError(status, `${method} ${path}: ${answer.message}`);
    return answer;
  };
  return {
    get answeredAtMs() {
      return answeredAtMs;
    },
    get: <Result>(path: string) =>
      call("GET", path).then(
        (object) => object as Result,
        (thrown: unknown) => {
          if (thrown instanceof KubernetesError && thrown.status === 404) return undefined;
          throw thrown;
        },
      ),
    create: async (path, object) => void (await call("POST", path, object)),
    patch: async (path, changes) => void (await call("PATCH", path, changes)),
  };
}

async function send(method: string, path: string, body?: object): Promise<IncomingMessage> {
  // The kubelet rotates the token, so each call reads it again.
  const read = (name: string): string => readFileSync(`${ACCOUNT}/${name}`, "utf8");
  const sent = request({
    method,
    host: process.env["KUBERNETES_SERVICE_HOST"],
    port: process.env["KUBERNETES_SERVICE_PORT"],
    path: path.replace("{namespace}", read("namespace")),
    ca: read("ca.crt"),
    headers: {
      authorization: `Bearer ${read("token")}`,
      "content-type": method === "PATCH" ? "application/merge-patch+json" : "application/json",
    },
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  sent.end(body && JSON.stringify(body));
  const [response] = (await once(sent, "response")) as [IncomingMessage];
  // From here on, reading the response reports the error.
  sent.on("error", () => undefined);
  return response;
}
