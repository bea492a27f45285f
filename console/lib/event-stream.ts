/** Reads server-sent events. Unlike `EventSource`, this lets the caller see an error's body. */

export interface ServerEvent {
  readonly event: string;
  readonly id: string | undefined;
  readonly data: string;
}

/** `onBytes` is called whenever anything arrives, keep-alive comments included. */
export async function* readEvents(
  response: Response,
  onBytes?: () => void,
): AsyncGenerator<ServerEvent> {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (;;) {
    const chunk = await reader?.read();
    if (chunk === undefined || chunk.done) return;
    onBytes?.();
    const blocks = (rest + chunk.value).split("\n\n");
    rest = blocks.pop() ?? "";
    for (const block of blocks) {
      const lines = block.split("\n");
      const field = (name: string): string[] =>
        lines
          .filter((line) => line.startsWith(`${name}:`))
          .map((line) => line.slice(name.length + 1).replace(/^ /, ""));
      const data = field("data");
      if (data.length > 0)
        yield { event: field("event")[0] ?? "message", id: field("id")[0], data: data.join("\n") };
    }
  }
}
