/** kafka-delegation-tokens: creates, renews, expires and describes delegation tokens. */
import { CreateDelegationToken } from "../../../protocol/generated/create-delegation-token.ts";
import {
  DescribeDelegationToken,
  type DescribedDelegationToken,
  type DescribeDelegationTokenOwner as Principal,
} from "../../../protocol/generated/describe-delegation-token.ts";
import { ExpireDelegationToken } from "../../../protocol/generated/expire-delegation-token.ts";
import { RenewDelegationToken } from "../../../protocol/generated/renew-delegation-token.ts";
import { askAny } from "../../client/admin/cluster.ts";
import type { Client } from "../../client/client.ts";
import { check } from "../../client/errors.ts";
import type { ToolContext } from "../frame/context.ts";
import { type Column, formatTable } from "../frame/text.ts";
import { connectionOptions, type OptionSpecs, type OptionValues, ToolError, tool } from "../frame/tool.ts";
import { listText } from "./common/java.ts";

const period = { value: "ms", type: "long" } as const;
const principals = { value: "User:name", repeatable: true } as const;

const specs = {
  ...connectionOptions,
  create: { needs: ["max-life-time-period"], help: "Create a token." },
  renew: { needs: ["hmac", "renew-time-period"], help: "Extend a token's expiry time." },
  expire: { needs: ["hmac", "expiry-time-period"], help: "Shorten a token's expiry time." },
  describe: { help: "Show tokens." },
  "owner-principal": { ...principals, onlyWith: ["create", "describe"], help: "The token's owner." },
  "renewer-principal": { ...principals, conflicts: ["renew"], help: "A user who may renew the new token." },
  "max-life-time-period": { ...period, onlyWith: ["create"], help: "Its lifetime; -1 is the broker's maximum." },
  "renew-time-period": { ...period, onlyWith: ["renew"], help: "From now; -1 is the broker's default." },
  "expiry-time-period": { ...period, onlyWith: ["expire"], help: "From now; -1 ends the token at once." },
  hmac: { value: "base64", onlyWith: ["renew", "expire"], help: "The token's HMAC." },
} as const satisfies OptionSpecs;

type Options = OptionValues<typeof specs>;

export const command = tool({
  options: specs,
  actions: ["create", "renew", "expire", "describe"],
  async run(options, context) {
    const owners = options["owner-principal"].map(parsePrincipal);
    const client = await context.connect(options);
    if (options.create) return create(client, owners, options, context);
    if (options.describe) return describe(client, owners, context);
    return changeExpiry(client, options, context);
  },
});

function parsePrincipal(text: string): Principal {
  const [, principalType, principalName] = /^([^:]+):(.+)$/s.exec(text.trim()) ?? [];
  if (principalType !== undefined && principalName !== undefined) return { principalType, principalName };
  throw new ToolError(`Invalid principal '${text}': expected TYPE:NAME, such as User:alice.`);
}

function principalText({ principalType, principalName }: Principal): string {
  return `${principalType}:${principalName}`;
}

/** The broker caps a period anyway. */
function millis(given: bigint | undefined): number {
  return Math.max(-1, Math.min(Number(given), Number.MAX_SAFE_INTEGER));
}

async function create(client: Client, owners: Principal[], options: Options, context: ToolContext): Promise<void> {
  if (owners.length > 1) throw new ToolError("A token has one --owner-principal.");
  const renewers = options["renewer-principal"].map(parsePrincipal);
  const lifetime = options["max-life-time-period"];
  const names = listText(renewers.map(principalText));
  context.print(`Calling create token operation with renewers :${names} , max-life-time-period :${lifetime}`);
  const token = await askAny(client, CreateDelegationToken, {
    ownerPrincipalType: owners[0]?.principalType ?? null,
    ownerPrincipalName: owners[0]?.principalName ?? null,
    renewers,
    maxLifetimeMs: millis(lifetime),
  });
  check(token);
  context.print(`Created delegation token with tokenId : ${token.tokenId}`);
  const { issueTimestampMs: issueTimestamp, expiryTimestampMs: expiryTimestamp, maxTimestampMs: maxTimestamp } = token;
  printTokens([{ ...token, renewers, issueTimestamp, expiryTimestamp, maxTimestamp }], context);
}

async function describe(client: Client, owners: Principal[], context: ToolContext): Promise<void> {
  const whose = owners.length === 0 ? "current user." : `owners: ${listText(owners.map(principalText))}`;
  context.print(`Calling describe token operation for ${whose}`);
  // Without an owner Apache's script sends an empty list, which matches no token.
  const request = { owners: owners.length === 0 && !context.isScript ? null : owners };
  const response = await askAny(client, DescribeDelegationToken, request);
  check(response);
  context.io.write(`Total number of tokens : ${response.tokens.length}`);
  printTokens(response.tokens, context);
}

async function changeExpiry(client: Client, options: Options, context: ToolContext): Promise<void> {
  const { hmac: text = "", renew } = options;
  if (!/^[A-Za-z0-9+/]+={0,2}$/.test(text)) throw new ToolError("--hmac must be base64.");
  const hmac = Buffer.from(text, "base64");
  const verb = renew ? "renew" : "expire";
  const given = options["renew-time-period"] ?? options["expiry-time-period"];
  context.print(`Calling ${verb} token operation with hmac :${text} , ${verb}-time-period :${given}`);
  const response = await (renew
    ? askAny(client, RenewDelegationToken, { hmac, renewPeriodMs: millis(given) })
    : askAny(client, ExpireDelegationToken, { hmac, expiryTimePeriodMs: millis(given) }));
  check(response);
  const done = `Completed ${verb} operation. New expiry date : ${localMinute(response.expiryTimestampMs)}`;
  context.io.write(context.isScript ? done : `${done}\n`);
}

function localMinute(timeMs: number): string {
  const local = new Date(timeMs - new Date(timeMs).getTimezoneOffset() * 60_000);
  return Number.isNaN(local.getTime()) ? "never" : local.toISOString().slice(0, -8);
}

const columns: readonly Column<DescribedDelegationToken>[] = [
  { title: "TOKENID", width: 15, cell: (token) => token.tokenId },
  { title: "HMAC", width: 30, cell: (token) => Buffer.from(token.hmac).toString("base64") },
  { title: "OWNER", width: 15, cell: principalText },
  {
    title: "REQUESTER",
    width: 15,
    cell: (token) => `${token.tokenRequesterPrincipalType}:${token.tokenRequesterPrincipalName}`,
  },
  { title: "RENEWERS", width: 25, cell: (token) => listText(token.renewers.map(principalText)) },
  { title: "ISSUEDATE", width: 15, cell: (token) => localMinute(token.issueTimestamp) },
  { title: "EXPIRYDATE", width: 15, cell: (token) => localMinute(token.expiryTimestamp) },
  { title: "MAXDATE", width: 15, cell: (token) => localMinute(token.maxTimestamp) },
];

function printTokens(tokens: readonly DescribedDelegationToken[], context: ToolContext): void {
  for (const line of formatTable(columns, tokens)) context.print(`\n${line}`);
}
