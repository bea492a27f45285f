/** Sends JSON requests to a registry's URLs, with failover, retries and timeouts. */
import * as http from "node:http";
import * as https from "node:https";
import { OttlaError } from "../model/errors.ts";
import { SchemaRegistryError } from "./errors.ts";

export interface HttpSettings {
  readonly urls: readonly URL[];
  readonly headers: Readonly<Record<string, string>>;
  readonly tls: https.AgentOptions | undefined;
  readonly requestTimeoutMs: number;
  readonly retryTimeoutMs: number;
}

export type Method = "GET" | "POST" | "PUT" | "DELETE";

const MEDIA_TYPE = "application/vnd.schemaregistry.v1+json";
const MAX_RESPONSE_BYTES = 64 * 1024 * 1024;
/** A batch of records can name hundreds of schemas at once. */
const AGENT_OPTIONS = { keepAlive: true, maxSockets: 8 };
const FIRST_BACKOFF_MS = 50;
const MAX_BACKOFF_MS = 1_000;
const SHOWN_CHARACTERS = 200;

export class HttpClient {
  readonly #settings: HttpSettings;
  readonly #plain = new http.Agent(AGENT_OPTIONS);
  readonly #secure: https.Agent;
  /** The URL that answered last. */
  #current = 0;

  constructor(settings: HttpSettings) {
    this.#settings = settings;
    this.#secure = new https.Agent({ ...settings.tls, ...AGENT_OPTIONS });
  }

  /** Tries every URL at least once, and goes on until `retryTimeoutMs` has passed. */
  async request(method: Method, path: string, body?: object): Promise<unknown> {
    const { retryTimeoutMs, urls } = this.#settings;
    const deadlineMs = performance.now() + retryTimeoutMs;
    const text = body === undefined ? undefined : JSON.stringify(body);
    for (let backoffMs = FIRST_BACKOFF_MS; ; backoffMs = Math.min(2 * backoffMs, MAX_BACKOFF_MS)) {
      const failures: string[] = [];
      const first = this.#current;
      let cause: unknown;
      for (let step = 0; step < urls.length; step++) {
        const index = (first + step) % urls.length;
        const url = urls[index] as URL;
        try {
          const result = parseResponse(url, await this.#send(url, method, path, text));
          this.#current = index;
          return result;
        } catch (thrown) {
          if (thrown instanceof OttlaError && !thrown.retriable) throw thrown;
          const { code, message } = thrown as NodeJS.ErrnoException;
          failures.push(`${url.origin}: ${message || code}`);
          cause = thrown;
        }
      }
      if (performance.now() + backoffMs >= deadlineMs) {
        const message = `the schema registry is unavailable: ${failures.join("; ")}`;
        throw new OttlaError("SCHEMA_REGISTRY_UNAVAILABLE", message, { cause });
      }
      await new Promise((resolve) => setTimeout(resolve, backoffMs * (1 - Math.random() / 2)));
    }
  }

  #send(url: URL, method: Method, path: string, body: string | undefined): Promise<Response> {
    const { headers, requestTimeoutMs } = this.#settings;
    const isSecure = url.protocol === "https:";
    return new Promise((resolve, reject) => {
      const request = (isSecure ? https : http).request(url, {
        method,
        path: url.pathname.replace(/\/+$/, "") + path,
        agent: isSecure ? this.#secure : this.#plain,
        headers: {
          accept: `${MEDIA_TYPE}, application/json`,
          ...(method === "GET" ? {} : { "content-type": MEDIA_TYPE }),
          ...headers,
        },
      });
      const fail = (error: Error): void => {
        reject(error);
        request.destroy();
      };
      // The wait for a free connection does not count.
      request.once("socket", () => {
        const late = (): void => fail(new Error(`no response within ${requestTimeoutMs} ms`));
        const timer = setTimeout(late, requestTimeoutMs);
        request.once("close", () => clearTimeout(timer));
      });
      request.on("error", fail).once("response", (response) => {
        const chunks: Buffer[] = [];
        let bytes = 0;
        response.on("data", (chunk: Buffer) => {
          chunks.push(chunk);
          bytes += chunk.length;
          if (bytes <= MAX_RESPONSE_BYTES) return;
          const message = `the response of ${url.origin} exceeds ${MAX_RESPONSE_BYTES} bytes`;
          fail(new OttlaError("SCHEMA_REGISTRY_REFUSED", message));
        });
        response.on("error", fail).once("end", () => {
          resolve({ status: response.statusCode ?? 0, text: Buffer.concat(chunks).toString() });
        });
      });
      request.end(body);
    });
  }
}

interface Response {
  readonly status: number;
  readonly text: string;
}

function parseResponse(url: URL, { status, text }: Response): unknown {
  let json: unknown;
  try {
    json = status === 204 ? null : JSON.parse(text);
  } catch {
    // Reported below, with the start of the text.
  }
  if (status >= 200 && status < 300 && json !== undefined) return json;
  const { error_code: code, message } = (json ?? {}) as Record<string, unknown>;
  if (typeof code === "number" && typeof message === "string") {
    throw new SchemaRegistryError(status, code, message);
  }
  const shown = text.slice(0, SHOWN_CHARACTERS).replace(/\s+/g, " ").trim();
  const problem = `${url.origin} did not answer as a schema registry: HTTP ${status} ${shown}`;
  throw new SchemaRegistryError(status, undefined, problem.trim());
}
