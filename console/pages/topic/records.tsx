/** The record browser: the search, the live tail, the list and what can be done with its records. */

import type { JSX } from "preact";
import { useContext, useState } from "preact/hooks";
import type { StoredRecord, TopicSummary } from "../../../src/services/http/api-types.ts";
import { bytes, timestamp } from "../../lib/format.ts";
import { AllowedOnTopic, May } from "../../lib/permissions.tsx";
import { isGuess } from "../../lib/record-fields.ts";
import { changedUrl, navigate, setQuery, useQuery } from "../../lib/router.ts";
import { openDialog } from "../../ui/dialog.tsx";
import { Failure } from "../../ui/failure.tsx";
import { Toggle } from "../../ui/fields.tsx";
import { Icon } from "../../ui/icon.tsx";
import { FirstRecord } from "../../ui/kafka.tsx";
import { Card } from "../../ui/layout.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import type { Choice } from "./collect.ts";
import { Export } from "./export.tsx";
import { RecordDrawer } from "./record.tsx";
import { FormatMark, isWithheld, MaskMark, positionOf, preview, TransactionMark } from "./record-cells.tsx";
import { formParameters, RecordFilters } from "./record-filters.tsx";
import { type RecordQuery, recordQueryOf } from "./record-query.ts";
import { Import, SendRecords } from "./replay.tsx";
import { NothingFound, SearchProblems, SearchStatus } from "./search-status.tsx";
import { type Selection, useSelection } from "./selection.ts";
import { type Found, useRecords } from "./use-records.ts";
import { ChooseColumns, fieldColumn, fieldsIn, SavedSearches, WITH_FIELDS_BYTES } from "./views.tsx";

export function RecordBrowser({ topic, isStale = false }: { topic: TopicSummary; isStale?: boolean }): JSX.Element {
  const parameters = useQuery();
  const query = recordQueryOf(topic.name, parameters);
  const isMasked = useContext(AllowedOnTopic)("READ_MASKED");
  const isLive = parameters.live === "true";
  const fields = fieldsIn(parameters.columns);
  const found = useRecords(query, isLive, fields.length > 0 ? WITH_FIELDS_BYTES : undefined);
  const selection = useSelection(JSON.stringify([query.filters, query.firstPage]));
  const rows = query.isBackward === query.isNewestFirst ? found.records : found.records.toReversed();
  const selected = selection.records;
  const toggleLive = (): void => setQuery({ live: !isLive || null, from: null, at: null, cursor: null, back: null });
  const send = <SendRecords topic={topic} query={query} selected={selected} />;
  const status = { query, found, isLive };
  const formKey = JSON.stringify(formParameters.map((name) => parameters[name]));
  const [editedKey, setEditedKey] = useState<string | null>(null);
  // The form shows another search than the list, so it is unclear which records an action would take.
  const isUnclear = editedKey === formKey && selected.length === 0;
  const isNew = topic.records === 0 && found.summary?.stopped === "end";
  return (
    <>
      <Card
        actions={
          <RecordFilters key={formKey} topic={topic} onEdit={(isEdited) => setEditedKey(isEdited ? formKey : null)} />
        }
      >
        <div class="toolbar row">
          <button type="button" aria-pressed={isLive} onClick={toggleLive}>
            <Icon name={isLive ? "pause" : "play"} /> Live tail
          </button>
          <Tools topic={topic} query={query} selected={selected} fields={fields} isUnclear={isUnclear} />
          <May do="WRITE" on="topics">
            <button type="button" disabled={isMasked || isUnclear} onClick={() => openDialog(send)}>
              {selected.length === 0 ? "Send to topic" : `Send ${selected.length} to topic`}
            </button>
          </May>
          {selected.length > 0 && (
            <button type="button" class="quiet" onClick={selection.clear}>
              Clear selection
            </button>
          )}
          <Toggle label="Committed only" name="committed" />
          {isUnclear && <span class="muted">Search first to export or send.</span>}
          <SearchStatus {...status} isStale={isStale} />
        </div>
        {found.error !== null && <Failure error={found.error} staleMs={rows.length > 0 ? found.timeMs : undefined} />}
        {found.summary !== null && <SearchProblems summary={found.summary} />}
        <Table
          key={found.searchCount}
          rows={rows}
          columns={[offsetColumn(selection), ...columnsWith(fields)]}
          keyOf={positionOf}
          pageSize={200}
          empty={isNew ? <FirstRecord topic={topic.name} /> : <NothingFound {...status} />}
          opens
        />
        {!isLive && <Paging query={query} found={found} />}
      </Card>
      {parameters.record !== undefined && (
        <RecordDrawer key={parameters.record} topic={topic} position={parameters.record} />
      )}
    </>
  );
}

function Tools({
  topic,
  query,
  selected,
  fields,
  isUnclear,
}: Choice & {
  isUnclear: boolean;
  fields: readonly string[];
}): JSX.Element {
  return (
    <>
      <button type="button" onClick={() => openDialog(<ChooseColumns query={query} chosen={fields} />)}>
        Columns
      </button>
      <button type="button" onClick={() => openDialog(<SavedSearches topic={topic.name} />)}>
        Saved searches
      </button>
      <button
        type="button"
        disabled={isUnclear}
        onClick={() => openDialog(<Export topic={topic} query={query} selected={selected} fields={fields} />)}
      >
        <Icon name="download" /> Export
      </button>
      <May do="WRITE" on="topic">
        <button
          type="button"
          disabled={topic.readOnly !== undefined}
          onClick={() => openDialog(<Import topic={topic} />)}
        >
          Import
        </button>
      </May>
    </>
  );
}

export function Paging({ query, found }: { query: RecordQuery; found: Found }): JSX.Element | null {
  const { progress, summary, isRunning } = found;
  if (isRunning || progress === null) return null;
  const { isBackward, isNewestFirst, startsInside } = query;
  const page = (cursor: string, goesBackward: boolean, label = goesBackward ? "Earlier records" : "Later records") => (
    <button
      key={label}
      type="button"
      onClick={() => navigate(changedUrl({ cursor, back: goesBackward !== isNewestFirst || null }))}
    >
      {label}
    </button>
  );
  const onward =
    summary === null
      ? page(progress.cursor, isBackward, "Search further")
      : summary.stopped === "limit" && page(summary.cursor, isBackward);
  const buttons = [startsInside && page(progress.origin, !isBackward), onward].filter(Boolean);
  if (buttons.length === 0) return null;
  return <footer class="row end">{isBackward === isNewestFirst ? buttons : buttons.reverse()}</footer>;
}

function offsetColumn(selection: Selection): Column<StoredRecord> {
  const cell = (record: StoredRecord): JSX.Element => {
    const position = positionOf(record);
    const toggle = (event: Event): void => {
      event.stopPropagation();
      selection.toggle(record);
    };
    return (
      <span class="selectable">
        <input type="checkbox" aria-label={`Select ${position}`} checked={selection.has(record)} onClick={toggle} />
        <a href={changedUrl({ record: position })}>{record.offset}</a>
      </span>
    );
  };
  return { title: "Offset", cell };
}

const columns: Column<StoredRecord>[] = [
  { title: "Partition", class: "optional", cell: ({ partition }) => partition },
  { title: "Time", class: "muted optional", cell: (record) => timestamp(record.timestamp) },
  {
    title: "Key",
    class: "mono clip",
    cell: ({ key, keyBytes, keyDecoded }) => preview(key, keyBytes, keyDecoded, "null"),
  },
  {
    title: "Value",
    class: "mono fill",
    cell: (record) => (
      <>
        <TransactionMark record={record} />
        <MaskMark record={record} />
        {!isWithheld(record) && preview(record.value, record.valueBytes, record.valueDecoded, "null (tombstone)")}
      </>
    ),
  },
  { title: "Size", class: "number muted optional", cell: ({ valueBytes }) => bytes(valueBytes) },
];

const markColumn: Column<StoredRecord> = {
  title: "",
  cell: (record) => (
    <>
      <TransactionMark record={record} />
      <MaskMark record={record} />
      {record.valueDecoded && isGuess(record.valueDecoded) && <FormatMark decoded={record.valueDecoded} />}
    </>
  ),
};

function columnsWith(fields: readonly string[]): Column<StoredRecord>[] {
  if (fields.length === 0) return columns;
  return columns.flatMap((column) => (column.title === "Value" ? [...fields.map(fieldColumn), markColumn] : column));
}
