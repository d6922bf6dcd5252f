/**
 * The memory of one fetch response: its copied records, and the bytes into which it is encoded. It is cut from blocks
 * of the node's pool. A new array for each partition costs more than the copy into it, and its pages are not yet
 * mapped.
 */
import { assert } from "../../../../base/assert.ts";
import type { FrameMemory } from "../../../../protocol/frame-cutter.ts";

/** The pool keeps no smaller buffers. */
export const BLOCK_BYTES_MIN: number = 4 << 10;
/** Blocks grow up to this size. A small response that its client does not read thus holds little memory. */
const BLOCK_BYTES_MAX = 64 << 10;
const GROWTH = 4;

export class LeasedMemory {
  /** The size of the buffers behind its blocks, which the pool has rounded up. */
  heldBytes = 0;
  private readonly pool: FrameMemory;
  private readonly blocks: Uint8Array[] = [];
  private current: Uint8Array | null = null;
  private at = 0;
  private isReleased = false;

  constructor(pool: FrameMemory) {
    this.pool = pool;
  }

  /**
   * The bytes still have their earlier content, which may be another client's. The caller overwrites all that it sends.
   */
  allocate(length: number): Uint8Array {
    assert(!this.isReleased, "a response takes no memory after its release");
    if (this.current === null || this.at + length > this.current.length) {
      const blockBytes =
        this.current === null ? BLOCK_BYTES_MIN : Math.min(GROWTH * this.current.length, BLOCK_BYTES_MAX);
      if (length >= blockBytes) return this.take(length);
      this.current = this.take(blockBytes);
      this.at = 0;
    }
    this.at += length;
    return this.current.subarray(this.at - length, this.at);
  }

  /** From now on, nothing may read what was allocated, not even its length. */
  release(): void {
    assert(!this.isReleased, "a lease is released once");
    this.isReleased = true;
    for (const block of this.blocks) this.pool.giveBack(block);
  }

  private take(length: number): Uint8Array {
    const block = this.pool.take(length);
    this.blocks.push(block);
    this.heldBytes += block.buffer.byteLength;
    return block;
  }
}
