/**
 * Turns committed batches of the metadata log into images to publish. Nothing between a BeginTransactionRecord and its
 * EndTransactionRecord is published, and an AbortTransactionRecord discards those records (KIP-868). As Kafka's
 * MetadataBatchLoader.
 */

import { atOnce, SMALL_COUNT, type Steps } from "../../../base/slices.ts";
import { applyRecord, applyRecordSteps } from "./apply.ts";
import { changeSteps, type ImageChanges } from "./changes.ts";
import { Draft } from "./draft.ts";
import { emptyImage, type MetadataImage, type Provenance } from "./image.ts";
import type { CommittedBatch } from "./metadata-log.ts";
import { RecordError } from "./records/error.ts";
import type { MetadataRecord } from "./records/record.ts";
import { droppedRecords } from "./records/setting-copies.ts";

/** A committed batch. Its records may be decoded while they are applied. */
export interface LoadedBatch {
  readonly baseOffset: number;
  readonly epoch: number;
  /** The batch's append time. */
  readonly timestampMs: number;
  readonly records: Iterable<MetadataRecord>;
}

/** The batches that have metadata records, which `decode` reads when their turn comes. */
export function toLoad(
  batches: readonly CommittedBatch[],
  decode: (bytes: Uint8Array) => MetadataRecord,
): LoadedBatch[] {
  return batches
    .filter(({ records }) => records.length > 0)
    .map(({ baseOffset, epoch, appendTimeMs, records }) => ({
      baseOffset,
      epoch,
      timestampMs: appendTimeMs,
      records: records.values().map((bytes) => decode(bytes)),
    }));
}

export class ImageLoader {
  /** The last published image. */
  private published: MetadataImage;
  /** All records so far, those of an open transaction included. */
  private latest: MetadataImage;
  /** The image before the open transaction. */
  private beforeTransaction: MetadataImage | null = null;

  constructor(image: MetadataImage = emptyImage()) {
    this.published = image;
    this.latest = image;
  }

  get image(): MetadataImage {
    return this.published;
  }

  /** Returns the changes to publish, or null if an open transaction holds them back or `more` batches follow. */
  load(batches: readonly LoadedBatch[], more = false): ImageChanges | null {
    return atOnce(this.loadSteps(batches, more));
  }

  /** No other load may begin until these steps have ended. */
  *loadSteps(batches: readonly LoadedBatch[], more = false): Steps<ImageChanges | null> {
    let count = 0;
    let draft = new Draft(this.latest);
    let provenance = this.latest.provenance;
    for (const { baseOffset, epoch, timestampMs, records } of batches) {
      let offset = baseOffset;
      for (const record of records) {
        if (++count > SMALL_COUNT) yield;
        if (record.type === "BeginTransactionRecord") {
          this.begin(draft.finish(provenance));
          draft = new Draft(this.beforeTransaction!);
        } else if (record.type === "AbortTransactionRecord") {
          draft = new Draft(this.end());
        } else if (record.type === "EndTransactionRecord") this.end();
        else applyRecord(draft, record);
        provenance = { offset: offset++, epoch, timestampMs };
      }
    }
    this.latest = draft.finish(provenance);
    return more ? null : yield* this.publish(this.beforeTransaction ?? this.latest);
  }

  /** A snapshot replaces the whole image. */
  loadSnapshot(records: Iterable<MetadataRecord>, provenance: Provenance): ImageChanges;
  loadSnapshot(records: Iterable<MetadataRecord>, provenance: Provenance, more: boolean): ImageChanges | null;
  loadSnapshot(records: Iterable<MetadataRecord>, provenance: Provenance, more = false): ImageChanges | null {
    return atOnce(this.snapshotSteps(records, provenance, more));
  }

  *snapshotSteps(records: Iterable<MetadataRecord>, provenance: Provenance, more = false): Steps<ImageChanges | null> {
    const stored = yield* applyRecordSteps(emptyImage(), records, provenance);
    this.latest = yield* applyRecordSteps(stored, yield* droppedRecords(stored));
    this.beforeTransaction = null;
    if (more) return null;
    const changes = yield* changeSteps(this.published, this.latest);
    this.published = this.latest;
    return changes;
  }

  private *publish(image: MetadataImage): Steps<ImageChanges | null> {
    if (image === this.published || image.provenance.offset <= this.published.provenance.offset) return null;
    const changes = yield* changeSteps(this.published, image);
    this.published = image;
    return changes;
  }

  private begin(image: MetadataImage): void {
    if (this.beforeTransaction !== null) throw new RecordError("nested metadata transaction");
    this.beforeTransaction = image;
  }

  private end(): MetadataImage {
    const before = this.beforeTransaction;
    if (before === null) throw new RecordError("end of a metadata transaction that was not begun");
    this.beforeTransaction = null;
    return before;
  }
}
