/**
 * Keeps the news that the receiver has rejected apart from later news, which it would otherwise take down with it. The
 * cause may be one finding or the size of the whole message, so the rejected news is retried in ever smaller parts.
 */
import type { Announcement, News } from "./announcements.ts";

const raisedKey = ({ announcements }: News["raised"][number]): string =>
  `+${announcements.map(({ id, severity }) => `${id} ${severity}`).join()}`;
const clearedKey = ({ id }: Announcement): string => `-${id}`;
const keysOf = ({ raised, cleared }: News): string[] => [...raised.map(raisedKey), ...cleared.map(clearedKey)];

const isEmpty = ({ raised, cleared }: News): boolean => raised.length + cleared.length === 0;

function filtered({ raised, cleared }: News, isKept: (key: string) => boolean): News {
  return {
    raised: raised.filter((each) => isKept(raisedKey(each))),
    cleared: cleared.filter((each) => isKept(clearedKey(each))),
  };
}

export class RejectedNews {
  /** In the order of their turns. */
  #keys = new Set<string>();
  #retrySize = 1;

  /** Returns the messages of one check: what was never rejected, and then the next part of the rest. */
  split(news: News): News[] {
    const due = new Set(keysOf(news));
    this.#keys = new Set([...this.#keys].filter((key) => due.has(key)));
    const retried = new Set([...this.#keys].slice(0, this.#retrySize));
    const parts = [filtered(news, (key) => !this.#keys.has(key)), filtered(news, (key) => retried.has(key))];
    return parts.filter((part) => !isEmpty(part));
  }

  onRejected(news: News): void {
    const keys = keysOf(news);
    for (const key of keys) {
      this.#keys.delete(key);
      this.#keys.add(key);
    }
    this.#retrySize = Math.ceil(keys.length / 2);
  }

  onAccepted(news: News): void {
    this.#retrySize = Math.max(this.#retrySize, 2 * keysOf(news).length);
  }
}
