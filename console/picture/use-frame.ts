/** Follows the samples of some partitions while the tab is visible. */
import { useEffect, useState } from "preact/hooks";
import { isForbidden, isNotFound, path, request } from "../lib/api.ts";
import { readEvents } from "../lib/event-stream.ts";
import { visible } from "../lib/resource.ts";
import { type Query, queryString } from "../lib/router.ts";
import { type Frame, frameOf, type ReplicaSample, withSample } from "./frame.ts";

const RECONNECT_MS = 250;
const RETRY_MS = 1000;
/** A frozen broker keeps the stream open, so only its silence reveals it. */
const SILENCE_MS = 4000;

export interface LiveFrame {
  /** The latest frame. It stays while the stream reconnects. */
  readonly frame: Frame | undefined;
  readonly isLive: boolean;
  readonly error: Error | undefined;
}

interface State {
  readonly topic?: string | undefined;
  readonly recent: readonly ReplicaSample[];
  readonly isLive: boolean;
  readonly error?: Error | undefined;
}

export function useFrame(topic: string | undefined, query: Query, paused = false): LiveFrame {
  const [state, setState] = useState<State>({ recent: [], isLive: false });
  const target = topic && path`/topics/${topic}/replicas` + queryString(query);
  const active = visible.value && !paused;
  useEffect(() => {
    if (!target || !active) return;
    const stopped = new AbortController();
    const update = (change: (recent: State["recent"]) => State): void => {
      if (stopped.signal.aborted) return;
      setState((old) => ({ ...change(old.topic === topic ? old.recent : []), topic }));
    };
    void (async () => {
      while (!stopped.signal.aborted) {
        let hasSample = false;
        const error = await follow(target, stopped.signal, (sample) => {
          hasSample = true;
          update((recent) => ({ recent: withSample(recent, sample), isLive: true }));
        }).catch((thrown: Error) => thrown);
        const isRefused = isNotFound(error) || isForbidden(error);
        update((recent) => ({ recent: isRefused ? [] : recent, isLive: false, error }));
        await new Promise((resolve) => setTimeout(resolve, hasSample ? RECONNECT_MS : RETRY_MS));
      }
    })();
    return () => stopped.abort();
  }, [target, active]);
  if (state.topic !== topic) return { frame: undefined, isLive: false, error: undefined };
  return { frame: frameOf(state.recent), isLive: state.isLive && active, error: state.error };
}

async function follow(
  target: string,
  stopped: AbortSignal,
  onSample: (sample: ReplicaSample) => void,
): Promise<undefined> {
  const silent = new AbortController();
  const giveUp = (): void => silent.abort(new Error("The broker has stopped sending samples."));
  let timer = setTimeout(giveUp, SILENCE_MS);
  try {
    const signal = AbortSignal.any([stopped, silent.signal]);
    const response = await request(target, { signal, headers: { accept: "text/event-stream" } });
    for await (const { event, data } of readEvents(response)) {
      clearTimeout(timer);
      timer = setTimeout(giveUp, SILENCE_MS);
      if (event === "sample") onSample(JSON.parse(data) as ReplicaSample);
    }
  } finally {
    clearTimeout(timer);
  }
}
