/**
 * A map that never changes: `with` and `without` answer a new map that shares all but the path to the changed entry
 * with the old one (a hash array mapped trie, 32 branches a level). Keeping an old state costs nothing, reverting to it
 * is dropping the new one. Keys are strings or numbers. Iteration order is fixed by the keys, not by insertion.
 */
import {
  type Bucket,
  bucketOf,
  compareBuckets,
  type Entry,
  entriesOfBucket,
  entryIn,
  type Key,
  withEntry,
  withoutKey,
} from "./hash-bucket.ts";

type Slot<K extends Key, V> = Branch<K, V> | Bucket<K, V>;
/** Slots in the order of the bits set in `bitmap`. */
interface Branch<K extends Key, V> {
  readonly bitmap: number;
  readonly slots: readonly Slot<K, V>[];
}

export class PersistentMap<K extends Key, V> implements Iterable<Entry<K, V>> {
  readonly size: number;
  private readonly root: Branch<K, V>;

  private constructor(root: Branch<K, V>, size: number) {
    this.root = root;
    this.size = size;
  }

  static empty<K extends Key, V>(): PersistentMap<K, V> {
    return new PersistentMap<K, V>({ bitmap: 0, slots: [] }, 0);
  }

  static of<K extends Key, V>(entries: Iterable<Entry<K, V>>): PersistentMap<K, V> {
    let map = PersistentMap.empty<K, V>();
    for (const [key, value] of entries) map = map.with(key, value);
    return map;
  }

  get(key: K): V | undefined {
    const hash = hashOf(key);
    let node: Branch<K, V> = this.root;
    for (let shift = 0; ; shift += 5) {
      const bit = bitOf(hash, shift);
      if ((node.bitmap & bit) === 0) return undefined;
      const slot = node.slots[indexOf(node.bitmap, bit)]!;
      if (isBucket(slot)) return entryIn(slot, key)?.[1];
      node = slot;
    }
  }

  has(key: K): boolean {
    return this.get(key) !== undefined;
  }

  with(key: K, value: V): PersistentMap<K, V> {
    const grows = this.has(key) ? 0 : 1;
    return new PersistentMap(insert(this.root, hashOf(key), 0, [key, value]), this.size + grows);
  }

  without(key: K): PersistentMap<K, V> {
    if (!this.has(key)) return this;
    return new PersistentMap(remove(this.root, hashOf(key), 0, key), this.size - 1);
  }

  /** Visits each key whose value is not the same in both maps; what the maps share is never walked. */
  static differences<K extends Key, V>(
    before: PersistentMap<K, V>,
    after: PersistentMap<K, V>,
    visit: (key: K, before: V | undefined, after: V | undefined) => void,
  ): void {
    compare(before.root, after.root, visit);
  }

  /** As `differences`, with a pause after each of up to 1,024 parts of the maps. A few differences cause none. */
  static *differenceSteps<K extends Key, V>(
    before: PersistentMap<K, V>,
    after: PersistentMap<K, V>,
    visit: (key: K, before: V | undefined, after: V | undefined) => void,
  ): Generator<void, void, void> {
    let visited = 0;
    const counting: Visit<K, V> = (key, was, now) => {
      visited++;
      visit(key, was, now);
    };
    for (const [outerBefore, outerAfter] of differingSlots(before.root, after.root)) {
      for (const [was, now] of differingSlots(outerBefore, outerAfter)) {
        compare(was, now, counting);
        if (visited > FEW_DIFFERENCES) yield;
      }
    }
  }

  *[Symbol.iterator](): Generator<Entry<K, V>> {
    yield* entriesOf(this.root);
  }

  *keys(): Generator<K> {
    for (const [key] of entriesOf(this.root)) yield key;
  }

  *values(): Generator<V> {
    for (const [, value] of entriesOf(this.root)) yield value;
  }
}

function isBucket<K extends Key, V>(slot: Slot<K, V>): slot is Bucket<K, V> {
  return "entry" in slot;
}

function bitOf(hash: number, shift: number): number {
  return 1 << ((hash >>> shift) & 31);
}

/** How many bits below `bit` are set: the slot's place in the dense array. */
function indexOf(bitmap: number, bit: number): number {
  let rest = bitmap & (bit - 1);
  rest -= (rest >>> 1) & 0x5555_5555;
  rest = (rest & 0x3333_3333) + ((rest >>> 2) & 0x3333_3333);
  return Math.imul((rest + (rest >>> 4)) & 0x0f0f_0f0f, 0x0101_0101) >>> 24;
}

function insert<K extends Key, V>(node: Branch<K, V>, hash: number, shift: number, entry: Entry<K, V>): Branch<K, V> {
  const bit = bitOf(hash, shift);
  const index = indexOf(node.bitmap, bit);
  if ((node.bitmap & bit) === 0) {
    return { bitmap: node.bitmap | bit, slots: node.slots.toSpliced(index, 0, bucketOf(hash, entry)) };
  }
  const slot = node.slots[index]!;
  return { bitmap: node.bitmap, slots: node.slots.with(index, insertAt(slot, hash, shift + 5, entry)) };
}

function insertAt<K extends Key, V>(slot: Slot<K, V>, hash: number, shift: number, entry: Entry<K, V>): Slot<K, V> {
  if (!isBucket(slot)) return insert(slot, hash, shift, entry);
  if (slot.hash === hash) return withEntry(slot, entry);
  // Two hashes share the path so far: the old bucket moves one level down, and the new one joins it there.
  const deeper: Branch<K, V> = { bitmap: bitOf(slot.hash, shift), slots: [slot] };
  return insert(deeper, hash, shift, entry);
}

/** The key is there. A branch that runs empty leaves its parent. */
function remove<K extends Key, V>(node: Branch<K, V>, hash: number, shift: number, key: K): Branch<K, V> {
  const bit = bitOf(hash, shift);
  const index = indexOf(node.bitmap, bit);
  const slot = node.slots[index]!;
  const rest = isBucket(slot) ? withoutKey(slot, key) : remove(slot, hash, shift + 5, key);
  if (rest === null || (!isBucket(rest) && rest.bitmap === 0))
    return { bitmap: node.bitmap & ~bit, slots: node.slots.toSpliced(index, 1) };
  return { bitmap: node.bitmap, slots: node.slots.with(index, rest) };
}

type Visit<K extends Key, V> = (key: K, before: V | undefined, after: V | undefined) => void;
function compare<K extends Key, V>(
  before: Slot<K, V> | undefined,
  after: Slot<K, V> | undefined,
  visit: Visit<K, V>,
): void {
  if (before === after) return;
  if (before !== undefined && after !== undefined && !isBucket(before) && !isBucket(after)) {
    for (let bits = before.bitmap | after.bitmap; bits !== 0; bits &= bits - 1) {
      const bit = bits & -bits;
      compare(slotAt(before, bit), slotAt(after, bit), visit);
    }
    return;
  }
  if (
    before !== undefined &&
    after !== undefined &&
    isBucket(before) &&
    isBucket(after) &&
    before.hash === after.hash
  ) {
    compareBuckets(before, after, visit);
    return;
  }
  // One side is a bucket or missing: few entries, or all of them new or gone.
  let old = PersistentMap.of(before === undefined ? [] : entriesIn(before));
  for (const [key, value] of after === undefined ? [] : entriesIn(after)) {
    const was = old.get(key);
    if (was !== undefined) old = old.without(key);
    if (was !== value) visit(key, was, value);
  }
  for (const [key, value] of old) visit(key, value, undefined);
}

const FEW_DIFFERENCES = 64;

type SlotPair<K extends Key, V> = readonly [Slot<K, V> | undefined, Slot<K, V> | undefined];

/** The pairs of children that differ, or the slots themselves if one is a bucket. */
function differingSlots<K extends Key, V>(
  before: Slot<K, V> | undefined,
  after: Slot<K, V> | undefined,
): SlotPair<K, V>[] {
  if (before === after) return [];
  if ((before !== undefined && isBucket(before)) || (after !== undefined && isBucket(after))) return [[before, after]];
  const pairs: SlotPair<K, V>[] = [];
  for (let bits = (before?.bitmap ?? 0) | (after?.bitmap ?? 0); bits !== 0; bits &= bits - 1) {
    const [was, now] = [before && slotAt(before, bits & -bits), after && slotAt(after, bits & -bits)];
    if (was !== now) pairs.push([was, now]);
  }
  return pairs;
}

function slotAt<K extends Key, V>(node: Branch<K, V>, bit: number): Slot<K, V> | undefined {
  return (node.bitmap & bit) === 0 ? undefined : node.slots[indexOf(node.bitmap, bit)];
}

function entriesIn<K extends Key, V>(slot: Slot<K, V>): Iterable<Entry<K, V>> {
  return isBucket(slot) ? entriesOfBucket(slot) : entriesOf(slot);
}

function* entriesOf<K extends Key, V>(node: Branch<K, V>): Generator<Entry<K, V>> {
  for (const slot of node.slots) {
    if (isBucket(slot) && slot.size === 1) yield slot.entry;
    else yield* entriesIn(slot);
  }
}

/** FNV-1a over the UTF-16 units, then mixed, so that short and similar keys spread over all levels. */
export function hashOf(key: Key): number {
  let hash = 0x811c_9dc5;
  if (typeof key === "number") hash ^= key | 0;
  else for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x0100_0193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85eb_ca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2_ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
