/** Chooses the records to show: the start and the end, the partition, the key and the filter. */

import type { VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import type { Topic } from "../../lib/contract.ts";
import { needs, useRights } from "../../lib/rights.ts";
import { hrefWith, navigate, type Query } from "../../lib/router.ts";
import { Button } from "../../ui/button.tsx";
import { Select } from "../../ui/fields.tsx";
import { Icon } from "../../ui/icon.tsx";
import { takesWrites } from "../topics/mirror.tsx";
import { instantOf, localTime } from "./local-time.ts";
import { type Selection, STARTS, type Start } from "./selection.ts";

/** With more partitions than this, the user types the number. */
const LISTED_PARTITIONS = 100;
const DEFAULT_AGE_MS = 3_600_000;
const FILTER_HELP =
  "Text to find in keys and values, or a CEL expression over key, value, text, headers, partition, offset and timestamp";
const KEY_HELP = "The whole key, as stored or as decoded by its schema";
const KEY_ENCODINGS = [
  ["text", "as text"],
  ["base64", "as base64"],
] as const;
const EPOCH = "1970-01-02T00:00";
/** Without it, browsers take years of six digits. */
const LAST_TIME = "9999-12-30T00:00";

export function Toolbar(props: { topic: Topic; selection: Selection; reload: () => void }): VNode {
  const { topic, selection } = props;
  const { from, live } = selection;
  const { may } = useRights("topic", topic.name);
  const [filter, setFilter] = useState(selection.filter ?? "");
  const [partition, setPartition] = useState(selection.partition ?? "");
  const shownAt = from === "time" ? localTime(selection.at) : (selection.at ?? "");
  const [at, setAt] = useState(shownAt);
  const [key, setKey] = useState(selection.key ?? "");
  const shownUntil = localTime(selection.until);
  const [until, setUntil] = useState(shownUntil);
  // The back button and links change the selection too.
  useLayoutEffect(() => {
    setFilter(selection.filter ?? "");
    setPartition(selection.partition ?? "");
    setAt(shownAt);
    setKey(selection.key ?? "");
    setUntil(shownUntil);
  }, [selection.filter, selection.partition, selection.key, shownAt, shownUntil]);
  const show = (changes: Query): void => {
    const position = from === "time" ? instantOf(at, selection.at, "start") : at;
    navigate(
      hrefWith({
        filter: filter.trim() || null,
        partition: partition || null,
        at: position || null,
        key: key || null,
        keyEncoding: key !== "" && selection.keyEncoding,
        until: instantOf(until, selection.until, "end"),
        record: null,
        ...changes,
      }),
    );
  };
  const chooseStart = (start: Start): void => {
    const endMs = Math.min(
      Date.now(),
      Date.parse(instantOf(until, selection.until, "end") ?? "") || Infinity,
    );
    const recent = new Date(Math.floor((endMs - DEFAULT_AGE_MS) / 1000) * 1000).toISOString();
    show({
      from: start !== "newest" && start,
      at: start === "time" ? recent : start === "offset" && 0,
    });
  };
  return (
    <form
      class="toolbar"
      onSubmit={(event) => {
        event.preventDefault();
        show({});
        props.reload();
      }}
    >
      {!live && <Select bare label="Start" options={STARTS} value={from} onChange={chooseStart} />}
      {!live && from === "offset" && (
        <input
          class="input short"
          type="number"
          min={0}
          required
          aria-label="Offset"
          value={at}
          onInput={(event) => setAt(event.currentTarget.value)}
        />
      )}
      {!live && from === "time" && (
        <input
          class="input"
          type="datetime-local"
          step={1}
          min={EPOCH}
          max={LAST_TIME}
          required
          aria-label="Time"
          value={at}
          onInput={(event) => setAt(event.currentTarget.value)}
        />
      )}
      {!live && (
        <label class="row">
          <span class="soft">Until</span>
          <input
            class="input"
            style={{ width: "auto" }}
            type="datetime-local"
            step={1}
            min={EPOCH}
            max={LAST_TIME}
            value={until}
            onInput={(event) => setUntil(event.currentTarget.value)}
          />
        </label>
      )}
      {topic.partitions > LISTED_PARTITIONS ? (
        <input
          class="input short"
          type="number"
          min={0}
          max={topic.partitions - 1}
          aria-label="Partition"
          placeholder="Partition"
          value={partition}
          onInput={(event) => setPartition(event.currentTarget.value)}
        />
      ) : (
        <Select
          bare
          label="Partition"
          options={[
            ["", "All partitions"],
            ...Array.from(
              { length: topic.partitions },
              (_, index) => [`${index}`, `Partition ${index}`] as const,
            ),
          ]}
          value={partition}
          onChange={(chosen) => show({ partition: chosen || null })}
        />
      )}
      <div class="search" style={{ flexBasis: "8rem" }}>
        <Icon name="search" />
        <input
          class="input mono"
          type="text"
          aria-label="Find by key"
          title={KEY_HELP}
          placeholder="Key"
          spellcheck={false}
          autocapitalize="off"
          value={key}
          onInput={(event) => setKey(event.currentTarget.value)}
        />
      </div>
      {key !== "" && (
        <Select
          bare
          label="Read the key"
          options={KEY_ENCODINGS}
          value={selection.keyEncoding ?? "text"}
          onChange={(chosen) => show({ keyEncoding: chosen !== "text" && chosen })}
        />
      )}
      <div class="search filter" style={{ flexBasis: "15rem" }}>
        <Icon name="filter" />
        <input
          class="input mono"
          type="text"
          aria-label="Filter"
          title={FILTER_HELP}
          placeholder="A word, or value.total > 100"
          spellcheck={false}
          autocapitalize="off"
          value={filter}
          onInput={(event) => setFilter(event.currentTarget.value)}
        />
      </div>
      <div class="row">
        <Button submit iconOnly icon="refresh" label="Apply and refresh" />
        <Button
          icon="cluster"
          label="Live tail"
          pressed={live}
          onClick={() => show({ live: !live, from: null, at: null, until: null })}
        />
        <Button iconOnly icon="download" label="Export" href={hrefWith({ dialog: "export" })} />
        {takesWrites(topic) && (
          <Button
            iconOnly
            icon="upload"
            label="Import"
            unavailable={may("write") ? undefined : needs("write", "topic", topic.name)}
            href={hrefWith({ dialog: "import" })}
          />
        )}
      </div>
    </form>
  );
}
