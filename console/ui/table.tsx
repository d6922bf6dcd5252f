/** A table that renders one page of its rows, so that its cost does not grow with the cluster. */

import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { count } from "../lib/format.ts";
import { setQuery, useQuery } from "../lib/router.ts";

export interface Column<Row> {
  readonly title: string;
  readonly cell: (row: Row) => ComponentChildren;
  /** number, mono, wrap, clip, fill (takes the remaining width) or optional (hidden on a narrow screen). */
  readonly class?: string;
  /** The value of the URL parameter `sort` that orders a paged list by this column. */
  readonly sort?: string;
}

export interface TableProps<Row> {
  readonly rows: readonly Row[];
  readonly columns: readonly Column<Row>[];
  readonly keyOf: (row: Row) => string | number;
  readonly empty?: ComponentChildren;
  readonly pageSize?: number;
  /** A click anywhere in a row follows the row's first link. */
  readonly opens?: boolean;
}

export const PAGE_SIZE = 50;

export function Table<Row>({ rows, columns, keyOf, empty, pageSize = PAGE_SIZE, opens }: TableProps<Row>): JSX.Element {
  // Another search or cursor in the URL means other rows, which begin at their first page. Opening a record does not.
  const view = JSON.stringify({ ...useQuery(), record: undefined });
  const [chosen, choose] = useState({ view, offset: 0 });
  if (chosen.view !== view) choose({ view, offset: 0 });
  const wanted = chosen.view === view ? chosen.offset : 0;
  const setOffset = (offset: number): void => choose({ view, offset });
  if (rows.length === 0) return <>{empty}</>;
  const offset = wanted < rows.length ? wanted : 0;
  return (
    <>
      <div class="scroll">
        <table>
          <thead>
            <tr>
              {columns.map((column) => (
                <Heading key={column.title} column={column} />
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.slice(offset, offset + pageSize).map((row) => (
              <tr key={keyOf(row)} class={opens ? "opens" : undefined} onClick={opens ? followFirstLink : undefined}>
                {columns.map((column) => (
                  <td key={column.title} class={column.class}>
                    {column.cell(row)}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      <Pager offset={offset} size={pageSize} total={rows.length} onChange={setOffset} />
    </>
  );
}

/** The first click on a column of numbers puts the largest first. */
function Heading<Row>({ column: { title, sort, class: classes } }: { column: Column<Row> }): JSX.Element {
  const query = useQuery();
  const isSorted = sort !== undefined && query.sort === sort;
  const isDescending = isSorted ? query.order === "desc" : !classes?.includes("number");
  const resort = (): void => setQuery({ sort, order: isDescending ? null : "desc", offset: null });
  return (
    <th
      class={classes?.replace("mono", "")}
      aria-sort={isSorted ? (isDescending ? "descending" : "ascending") : undefined}
    >
      {sort === undefined ? (
        title || <span class="unseen">More</span>
      ) : (
        <button type="button" class="sort" onClick={resort}>
          {title}
        </button>
      )}
    </th>
  );
}

function followFirstLink(event: MouseEvent): void {
  if ((event.target as Element).closest("a, button") !== null || getSelection()?.isCollapsed === false) return;
  (event.currentTarget as Element).querySelector("a")?.click();
}

interface PagerProps {
  readonly offset: number;
  readonly size: number;
  readonly total: number;
  onChange(offset: number): void;
}

export function Pager({ offset, size, total, onChange }: PagerProps): JSX.Element | null {
  if (offset === 0 && total <= size) return null;
  return (
    <footer class="row">
      <span class="grow">
        {count(Math.min(offset + 1, total))}–{count(Math.min(offset + size, total))} of {count(total)}
      </span>
      <button type="button" disabled={offset === 0} onClick={() => onChange(Math.max(0, offset - size))}>
        Previous
      </button>
      <button type="button" disabled={offset + size >= total} onClick={() => onChange(offset + size)}>
        Next
      </button>
    </footer>
  );
}
