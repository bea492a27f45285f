/** A small client of `/api/v1` for tests. */
import type { TailEvent } from "../../src/api/http/v1/records-contract.ts";

export interface Answer {
  readonly status: number;
  readonly text: string;
  // biome-ignore lint/suspicious/noExplicitAny: tests check the shape themselves
  readonly json: any;
}

/** A string body is sent as it is. */
export async function callApi(
  origin: string,
  methodAndPath: string,
  body?: unknown,
  headers: Record<string, string> = {},
): Promise<Answer> {
  const [, method = "", path = ""] = /^(\w+) (.*)$/.exec(methodAndPath) ?? [];
  const response = await fetch(`${origin}/api/v1${path}`, {
    method,
    headers: { ...(body !== undefined && { "content-type": "application/json" }), ...headers },
    ...(body !== undefined && { body: typeof body === "string" ? body : JSON.stringify(body) }),
  });
  const text = await response.text();
  return { status: response.status, text, json: text === "" ? undefined : JSON.parse(text) };
}

export interface Tail extends Disposable {
  readonly records: TailEvent["records"];
  readonly gaps: TailEvent["gaps"];
  readonly failures: Answer["json"][];
  readonly lastEventId: string;
  readonly ended: Promise<void>;
}

/** Resolves once the tail has sent its first event, so that its start is fixed. */
export async function openTail(origin: string, path: string, lastEventId = ""): Promise<Tail> {
  const stop = new AbortController();
  const response = await fetch(`${origin}/api/v1${path}`, {
    headers: { accept: "text/event-stream", "last-event-id": lastEventId },
    signal: stop.signal,
  });
  if (!response.ok) throw new Error(await response.text());
  let started: () => void = () => {};
  const first = new Promise<void>((resolve) => {
    started = resolve;
  });
  const read = async (): Promise<void> => {
    let rest = "";
    for await (const text of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
      const events = (rest + text).split("\n\n");
      rest = events.pop() ?? "";
      for (const event of events) {
        const [, name, id, data] = /^event: (\w+)\n(?:id: (.*)\n)?data: (.*)$/s.exec(event) ?? [];
        if (data === undefined) continue;
        if (name === "failure") tail.failures.push(JSON.parse(data).error);
        else {
          const { gaps = [], records } = JSON.parse(data);
          tail.records.push(...records);
          tail.gaps.push(...gaps);
        }
        tail.lastEventId = id ?? tail.lastEventId;
        started();
      }
    }
  };
  const tail = {
    records: [] as TailEvent["records"],
    gaps: [] as TailEvent["gaps"],
    failures: [] as Answer["json"][],
    lastEventId,
    // A broken connection ends a tail like any other end.
    ended: read().catch(() => undefined),
    [Symbol.dispose]: () => stop.abort(),
  };
  await Promise.race([first, tail.ended]);
  return tail;
}
