/** Reads a selection of records page by page. */
import { useEffect, useRef, useState } from "preact/hooks";
import { addUnchecked } from "../../../src/core/record/search-notes.ts";
import { get, online, path, type RequestError } from "../../lib/api.ts";
import type { RecordPage, TopicRecord } from "../../lib/contract.ts";
import type { Omitted } from "./omissions.tsx";
import { type Selection, scopeOf, startOf } from "./selection.ts";

const PAGE_COUNT = 100;
/** A search that matches little asks this often before it waits for the user. */
const MAX_REQUESTS = 20;

interface Progress extends Omitted {
  readonly records: readonly TopicRecord[];
  readonly scanned: number;
  readonly unavailablePartitions: readonly number[];
  /** The offsets that are left to scan. */
  readonly remaining: number;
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
  remaining: 0,
  gaps: [],
  heldBack: [],
  unchecked: null,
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
        const scanned = state.scanned + page.scanned;
        const unchecked = addUnchecked(state.unchecked, page.unchecked ?? null);
        // A list that runs backwards lacks what was held back at its first page.
        const isBelow = selection.from === "newest" && state.cursor !== undefined;
        const heldBack = (isBelow ? state : page).heldBack ?? [];
        state = { ...page, records, gaps, loading, scanned, unchecked, heldBack };
      } catch (error) {
        // The list already names the partitions that it waits for.
        const { code, field } = error as RequestError;
        const isKnown =
          state.unavailablePartitions.length > 0 &&
          code === "LEADER_NOT_AVAILABLE" &&
          field !== "decode";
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
