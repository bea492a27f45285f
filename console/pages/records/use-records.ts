/** Reads a selection of records page by page. */
import { useEffect, useRef, useState } from "preact/hooks";
import { get, online, path, type RequestError } from "../../lib/api.ts";
import type { Gap, RecordPage, TopicRecord } from "../../lib/contract.ts";
import { type Selection, scopeOf, startOf } from "./selection.ts";

const PAGE_COUNT = 100;
/** A filter that matches little asks this often before it waits for the user. */
const MAX_REQUESTS = 20;

interface Progress {
  readonly records: readonly TopicRecord[];
  readonly scanned: number;
  readonly unavailablePartitions: readonly number[];
  readonly gaps: readonly Gap[];
  readonly cursor?: string;
  readonly done: boolean;
  readonly loading: boolean;
  readonly error?: Error | undefined;
}

export interface RecordList extends Progress {
  readonly more: () => void;
  readonly stop: () => void;
}

const NOTHING: Progress = {
  records: [],
  scanned: 0,
  unavailablePartitions: [],
  gaps: [],
  done: false,
  loading: true,
};

/** The component must be mounted again when the topic or the selection changes. */
export function useRecords(topic: string, selection: Selection): RecordList {
  const [progress, setProgress] = useState(NOTHING);
  const reading = useRef<AbortController | undefined>(undefined);

  async function read(start: Progress): Promise<void> {
    reading.current?.abort();
    reading.current = new AbortController();
    const { signal } = reading.current;
    const wanted = start.records.length + PAGE_COUNT;
    let state: Progress = { ...start, loading: true, error: undefined };
    setProgress(state);
    for (let requests = 1; state.loading; requests++) {
      const position = state.cursor === undefined ? startOf(selection) : { cursor: state.cursor };
      const limit = wanted - state.records.length;
      const query = { ...scopeOf(selection), ...position, limit, allowGaps: "true" };
      try {
        const page = await get<RecordPage>(path`/topics/${topic}/records`, query, signal);
        const records = [...state.records, ...page.records];
        const gaps = [...state.gaps, ...page.gaps];
        const loading = !page.done && records.length < wanted && requests < MAX_REQUESTS;
        state = { ...page, records, gaps, loading, scanned: state.scanned + page.scanned };
      } catch (error) {
        // The list already names the partitions that it waits for.
        const isKnown =
          state.unavailablePartitions.length > 0 &&
          (error as RequestError).code === "LEADER_NOT_AVAILABLE";
        state = { ...state, loading: false, error: isKnown ? undefined : (error as Error) };
      }
      if (signal.aborted) return;
      setProgress(state);
    }
  }

  useEffect(() => {
    void read(NOTHING);
    return () => reading.current?.abort();
  }, []);
  useEffect(() => {
    if (online.value && progress.error) void read(progress);
  }, [online.value]);

  return {
    ...progress,
    more: () => void read(progress),
    stop: () => {
      reading.current?.abort();
      setProgress({ ...progress, loading: false });
    },
  };
}
