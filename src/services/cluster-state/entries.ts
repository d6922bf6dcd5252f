/** What all kinds of state share: each is a set of entries with ids, which can be read, compared and applied. */
import { compareText } from "../../../base/compare-text.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { Message } from "../../../protocol/message.ts";
import { askAny } from "../../client/admin/cluster.ts";
import type { Client } from "../../client/client.ts";
import type { KindName } from "./kinds.ts";

export interface StateKind<Entry> {
  readonly name: KindName;
  /** Mirrors store it, so it must not change between releases. */
  idOf(entry: Entry): string;
  /** For messages. Default: the id. */
  textOf?(entry: Entry): string;
  /** Two entries with one id are equal if this is. It may be secret. */
  contentOf(entry: Entry): string;
  read(client: Client): Promise<Entry[]>;
}

/** Sends a request that the controller serves. A command and a broker reach it in different ways. */
export type SendChange = <Request, Response>(
  message: Message<Request, Response>,
  request: Request,
) => Promise<Response>;

export interface WritableKind<Entry> extends StateKind<Entry> {
  /** It may be repeated. @throws KafkaError */
  apply(send: SendChange, changes: readonly EntryChange<Entry>[]): Promise<void>;
}

/** `wanted` is undefined for a removal, and `own` for a creation. */
export interface EntryChange<Entry> {
  readonly id: string;
  readonly own: Entry | undefined;
  readonly wanted: Entry | undefined;
}

export const through =
  (client: Client): SendChange =>
  (message, request) =>
    askAny(client, message, request);

export const entryOf = <Entry>({ own, wanted }: EntryChange<Entry>): Entry => (wanted ?? own) as Entry;

export const entryText = <Entry>(kind: StateKind<Entry>, entry: Entry): string =>
  kind.textOf?.(entry) ?? kind.idOf(entry);

export const entriesById = <Entry>(kind: StateKind<Entry>, entries: readonly Entry[]): Map<string, Entry> =>
  new Map(entries.map((entry) => [kind.idOf(entry), entry]));

/** The changes that turn `own` into `wanted`, in the order of their ids. */
export function compareEntries<Entry>(
  kind: StateKind<Entry>,
  own: readonly Entry[],
  wanted: readonly Entry[],
): EntryChange<Entry>[] {
  const [ours, theirs] = [entriesById(kind, own), entriesById(kind, wanted)];
  const contentOf = (entry: Entry | undefined) => (entry === undefined ? undefined : kind.contentOf(entry));
  return [...new Set([...theirs.keys(), ...ours.keys()])]
    .map((id) => ({ id, own: ours.get(id), wanted: theirs.get(id) }))
    .filter((change) => contentOf(change.own) !== contentOf(change.wanted))
    .sort((a, b) => compareText(a.id, b.id));
}

/** Those of `wanted` whose id `own` lacks. */
export const missingEntries = <Entry>(
  kind: StateKind<Entry>,
  own: readonly Entry[],
  wanted: readonly Entry[],
): Entry[] =>
  compareEntries(kind, own, wanted)
    .filter((change) => change.own === undefined)
    .map(entryOf);

export function chunks<Item>(items: readonly Item[], size = 500): Item[][] {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, n) => items.slice(n * size, (n + 1) * size));
}

export const isDenied = (failure: unknown): boolean =>
  failure instanceof KafkaError && failure.error.endsWith("_AUTHORIZATION_FAILED");

/** The cluster does not accept this value, so a retry cannot help. */
export const isRejected = (failure: unknown): boolean =>
  failure instanceof KafkaError && ["INVALID_CONFIG", "INVALID_REQUEST", "POLICY_VIOLATION"].includes(failure.error);
