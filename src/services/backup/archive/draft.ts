/**
 * Writes one manifest and its new objects. A manifest is created under the number after its parent's, only if that is
 * free, so the manifests of a location are one chain however many processes write to it (ADR 43).
 */
import { assert } from "../../../../base/assert.ts";
import { ConditionUnsupported, StoreError } from "../../../../base/object-store.ts";
import type { Random } from "../../../../base/ports.ts";
import { crc32c } from "../../../../protocol/records/crc32c.ts";
import { BackupError, DamagedObject } from "../errors.ts";
import { type Archive, firstUnlisted, MANIFEST_BYTES_MAX, manifestKey, neededBy, sequenceText } from "./archive.ts";
import { encode, type Manifest, type Segment, type StoredObject } from "./format.ts";

const MARKER_KEY = "odradek-backup.json";
/** Indexes are not merged beyond this. */
const INDEX_ENTRIES_MAX = 50_000;

export type ManifestContent = Omit<Manifest, "sequence" | "writer" | "indexes" | "released">;

/** @throws BackupError if the store lets a second writer replace an object */
export async function checkExclusiveWrites({ store }: Archive): Promise<void> {
  const marker = encode("Backups of a Kafka cluster. See odradek backup --help.");
  const hint = "If only one process writes to this location, add --single-writer.";
  const create = (): Promise<boolean> =>
    store.create(MARKER_KEY, marker).catch((cause) => {
      if (!(cause instanceof ConditionUnsupported)) throw cause;
      throw new BackupError(`The server does not implement If-None-Match on PUT. ${hint}`, { cause });
    });
  if ((await create()) && (await create())) {
    throw new BackupError(
      `The server ignores If-None-Match on PUT, so two backups could overwrite each other. ${hint}`,
    );
  }
}

export class Draft {
  readonly #archive: Archive;
  readonly #parent: Manifest | null;
  readonly #sequence: number;
  readonly #writer: string;
  readonly #lostIndexes: ReadonlySet<string>;
  readonly #objects: StoredObject[] = [];
  readonly #segments: Segment[] = [];
  #objectCount = 0;
  #mayBeCommitted = false;

  /**
   * Leaves a note under `pending/`, by which the objects are found if this process is killed. `lostIndexes` are the
   * keys of the parent's indexes that cannot be read.
   */
  static async begin(
    archive: Archive,
    parent: Manifest | null,
    random: Random,
    lostIndexes: ReadonlySet<string> = new Set(),
  ): Promise<Draft> {
    const draft = new Draft(archive, parent, Buffer.from(random.bytes(6)).toString("hex"), lostIndexes);
    await archive.store.create(`pending/${draft.#name}`, encode(null));
    return draft;
  }

  private constructor(archive: Archive, parent: Manifest | null, writer: string, lostIndexes: ReadonlySet<string>) {
    this.#archive = archive;
    this.#writer = writer;
    this.#lostIndexes = lostIndexes;
    this.#parent = parent;
    this.#sequence = (parent?.sequence ?? 0) + 1;
  }

  get #name(): string {
    return `${sequenceText(this.#sequence)}-${this.#writer}`;
  }

  /** Unique in the location. */
  newId(): string {
    return `${this.#writer}-${this.#objectCount++}`;
  }

  /**
   * The segments of one log must be added in order. kafka-dump-log.sh takes the name up to its first dot for an
   * offset.
   */
  async addSegment(partitionName: string, bytes: Uint8Array, facts: Omit<Segment, keyof StoredObject>): Promise<void> {
    const name = `${String(facts.fromOffset).padStart(20, "0")}.${partitionName.slice(-180)}.${this.#objectCount++}.log`;
    this.#segments.push({ ...(await this.#put(name, bytes)), ...facts });
  }

  /** @throws BackupError if another process has continued the parent */
  async commit(content: ManifestContent): Promise<Manifest> {
    const { store } = this.#archive;
    const sequence = this.#sequence;
    const manifest = { sequence, writer: this.#writer, ...content, ...(await this.#index(content)) };
    const bytes = encode(manifest);
    if (bytes.length > MANIFEST_BYTES_MAX) {
      throw new BackupError(`The manifest exceeds ${MANIFEST_BYTES_MAX >> 20} MiB; divide the topics among locations.`);
    }
    const stored = await store.sizes(`data/${this.#name}`);
    const lost = this.#objects.find(({ key, sizeBytes }) => stored.get(key) !== sizeBytes);
    // The number may be free again because --keep has removed its manifest.
    const isNext = ((await this.#archive.sequences()).at(-1) ?? 0) === sequence - 1;
    // If it is not the next, the process that won has removed the objects.
    if (isNext && lost !== undefined) throw new DamagedObject(lost.key, "was written, but the store does not have it");
    this.#mayBeCommitted = isNext;
    const isCreated = isNext && (await store.create(manifestKey(sequence), bytes));
    if (isCreated || (await this.#archive.findManifest(sequence))?.writer === this.#writer) {
      await store.delete(`pending/${this.#name}`).catch((failure) => {
        if (!(failure instanceof StoreError)) throw failure; // `removeDeadDrafts` tries again, and reports it
      });
      return manifest;
    }
    await removeDraft(this.#archive, this.#name);
    throw new BackupError(
      "Another backup has written to this location meanwhile. Its backup counts; this one was discarded.",
    );
  }

  /**
   * Removes the objects after a failure, which would otherwise stay until a run succeeds, and could keep a disk full.
   * They stay if the manifest has been sent: a PUT that has failed may still take effect.
   */
  async discard(): Promise<void> {
    if (!this.#mayBeCommitted) await removeDraft(this.#archive, this.#name);
  }

  async #put(name: string, bytes: Uint8Array): Promise<StoredObject> {
    const key = `data/${this.#name}/${name}`;
    // No other process has this key, so it exists only if a response to this PUT was lost.
    await this.#archive.store.create(key, bytes);
    const object = { key, sizeBytes: bytes.length, crc32c: crc32c(bytes) };
    this.#objects.push(object);
    return object;
  }

  /**
   * Merges indexes of similar size, so that a manifest has few and an entry is rewritten a logarithmic number of
   * times.
   */
  async #index({ topics }: ManifestContent): Promise<Pick<Manifest, "indexes" | "released">> {
    const parent = this.#parent;
    const isNeeded = neededBy(topics);
    const wasNeeded = neededBy(parent?.topics ?? []);
    const earlier = parent === null ? [] : await this.#archive.indexes(parent, this.#lostIndexes);
    const byLog = Map.groupBy([...earlier.flat(), ...this.#segments].filter(isNeeded), ({ logId }) => logId);
    for (const partition of topics.flatMap(({ partitions }) => partitions)) {
      assert(firstUnlisted(partition, byLog.get(partition.logId) ?? []) === null, "a log's segments have no gap");
    }
    const released = [...earlier.flat().filter(wasNeeded), ...this.#segments]
      .filter((each) => !isNeeded(each))
      .map(({ key }) => key);
    const kept: { readonly object: StoredObject; readonly entries: Segment[] }[] = [];
    for (const [n, object] of (parent?.indexes ?? []).entries()) {
      const entries = (earlier[n] as Segment[]).filter(isNeeded);
      if (entries.length > 0) kept.push({ object, entries });
      else released.push(object.key);
    }
    let added = this.#segments.filter(isNeeded);
    for (let last = kept.at(-1); last !== undefined; last = kept.at(-1)) {
      const { length } = last.entries;
      if (length > 2 * added.length || length + added.length > INDEX_ENTRIES_MAX) break;
      added = [...last.entries, ...added];
      released.push(last.object.key);
      kept.pop();
    }
    const indexes = kept.map(({ object }) => object);
    if (added.length > 0) indexes.push(await this.#put("index.json", encode(added)));
    return { indexes, released };
  }
}

async function removeDraft({ store }: Archive, name: string): Promise<void> {
  for (const key of await store.list(`data/${name}`)) await store.delete(key);
  await store.delete(`pending/${name}`);
}

/** Removes what killed runs have left. A draft whose number another manifest has can never be committed. */
export async function removeDeadDrafts(archive: Archive, latest: number): Promise<void> {
  for (const key of await archive.store.list("pending")) {
    const [, name, sequence, writer] = /^pending\/((\d{10})-([\da-f]+))$/.exec(key) ?? [];
    if (name === undefined || Number(sequence) > latest) continue;
    // Without the manifest it is unknown whose objects the later ones need.
    const winner = (await archive.findManifest(Number(sequence)))?.writer ?? writer;
    if (winner === writer) await archive.store.delete(key);
    else await removeDraft(archive, name);
  }
}
