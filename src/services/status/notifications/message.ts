/** The JSON that a webhook gets. Slack and Mattermost show its `text`; the other fields are for programs. */
import type { StatusFinding } from "../../../../protocol/own/messages/verdict.ts";
import { type Announcement, messageForWebhook, type News } from "./announcements.ts";

/** For the last line, which counts the entries that do not fit, and the end of the code block. */
const ENDING_LENGTH = 80;
const ENTRY_LENGTH_MAX = 1_500;
const NAME_LENGTH_MAX = 100;

export interface MessageOrigin {
  readonly clusterId: string;
  readonly clusterName: string;
  readonly nodeId: number;
  readonly host: string;
  readonly timeMs: number;
}

export interface WebhookMessage extends MessageOrigin {
  readonly text: string;
  readonly event: "findings" | "test" | "delivery-restored";
  readonly raised: readonly (Announcement & Pick<StatusFinding, "effect" | "fix" | "commands" | "manual">)[];
  readonly cleared: readonly Announcement[];
}

/**
 * All names stand in a code block, where neither service applies Markdown. Slack's three control characters become
 * look-alikes, because Mattermost would show their HTML entities in such a block. So do a backtick, which could end
 * the block, and the sign of a mention.
 */
const LOOK_ALIKES: Readonly<Record<string, string>> = { "<": "‹", ">": "›", "&": "＆", "`": "'", "@": "＠" };

const plain = (text: string): string => text.replace(/[<>&`@\p{C}\p{Zl}\p{Zp}]/gu, (each) => LOOK_ALIKES[each] ?? " ");

/** Each entry is a list of lines. */
function textOf(
  headline: string,
  origin: MessageOrigin,
  entries: readonly (readonly string[])[],
  lengthMax: number,
): string {
  const name = (origin.clusterName || origin.clusterId).slice(0, NAME_LENGTH_MAX);
  let body = `Odradek: ${headline}\n\`\`\`\n${plain(`Cluster ${name}, as node ${origin.nodeId} (${origin.host}) sees it`)}`;
  // The first entry always fits.
  const entryLengthMax = Math.min(ENTRY_LENGTH_MAX, lengthMax - ENDING_LENGTH - body.length);
  for (const [index, lines] of entries.entries()) {
    const entry = lines.map(plain).join("\n").slice(0, entryLengthMax).toWellFormed();
    const fits = body.length + entry.length <= lengthMax - ENDING_LENGTH;
    body += `\n\n${fits ? entry : `And ${entries.length - index} more. odradek status --all shows what is wrong now.`}`;
    if (!fits) break;
  }
  return `${body}\n\`\`\``;
}

export function newsMessage(origin: MessageOrigin, { raised, cleared }: News, textLengthMax: number): WebhookMessage {
  const idsIn = (announcements: readonly Announcement[]): string => announcements.map(({ id }) => id).join(", ");
  const entries = [
    ...raised.map(({ finding, announcements }) => [
      `${finding.severity.toUpperCase()} ${idsIn(announcements)}`,
      `${messageForWebhook(finding)} ${finding.effect ?? ""}`.trim(),
      ...(finding.fix === undefined ? [] : [`Fix: ${finding.fix}`]),
      ...(finding.commands ?? []).slice(0, 3).map((command) => `Run: ${command}`),
      `Manual: ${finding.manual}`,
    ]),
    ...Array.from(
      Map.groupBy(cleared, ({ message }) => message),
      ([message, same]) => [`RESOLVED ${idsIn(same)}`, `It was: ${message}`],
    ),
  ];
  const [worst] = raised;
  const first =
    worst === undefined
      ? `resolved, ${plain(cleared[0]?.code ?? "")}`
      : `${worst.finding.severity}, ${worst.finding.code}`;
  return {
    text: textOf(
      entries.length > 1 ? `${first} and ${entries.length - 1} more` : first,
      origin,
      entries,
      textLengthMax,
    ),
    event: "findings",
    ...origin,
    raised: raised.flatMap(({ finding: { effect, fix, commands, manual }, announcements }) =>
      announcements.map((each) => ({ ...each, effect, fix, commands: commands?.slice(0, 3), manual })),
    ),
    cleared,
  };
}

const notices = {
  test: ["test message", "Notifications reach this channel."],
  "delivery-restored": [
    "notifications work again",
    "An earlier message could not be delivered, and is now out of date.",
  ],
} as const;

export function noticeMessage(
  origin: MessageOrigin,
  event: keyof typeof notices,
  textLengthMax: number,
): WebhookMessage {
  const [headline, line] = notices[event];
  return { text: textOf(headline, origin, [[line]], textLengthMax), event, ...origin, raised: [], cleared: [] };
}
