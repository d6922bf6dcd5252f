import { expect, test } from "bun:test";
import {
  INVITATIONS_MAX,
  invitationFor,
  MEMBERS_MAX,
  withInvitation,
  withMember,
  withNextCa,
  withOnlyCa,
  withoutMember,
} from "./changes.ts";
import { sha256Hex } from "./identity.ts";

const invitation = (secret, expiresMs = 100) => ({ hash: sha256Hex(secret), expiresMs });
const state = { cas: ["old", "new"], members: [{ id: 1, caKeys: ["old", "new"] }], invitations: [invitation("s")] };

test("a token admits only with its secret, and before it expires", () => {
  const found = [invitationFor(state, "s", 99), invitationFor(state, "s", 100), invitationFor(state, "t", 99)];
  expect(found).toEqual([invitation("s"), undefined, undefined]);
});

test("open tokens are limited, and expired ones make room", () => {
  const full = { invitations: Array.from({ length: INVITATIONS_MAX }, (_, n) => invitation(`${n}`)) };
  expect(() => withInvitation(full, invitation("next", 200), 99)).toThrow("Revoke some first");
  expect(withInvitation(full, invitation("next", 200), 100).invitations).toEqual([invitation("next", 200)]);
});

test("a change that was made already leaves the state", async () => {
  for (const after of [
    withInvitation(state, invitation("s"), 0),
    await withNextCa(state, {}),
    withOnlyCa(state, "old"),
  ]) {
    expect(after).toBe(state);
  }
});

test("a switch drops the old CA with its keys and tokens, and goes to no withdrawn CA", () => {
  expect(withOnlyCa(state, "new")).toEqual({ cas: ["new"], members: [{ id: 1, caKeys: ["new"] }], invitations: [] });
  expect(() => withOnlyCa(state, "other")).toThrow("withdrawn");
});

test("the last member stays", () => expect(() => withoutMember(state, 1)).toThrow("The last node"));

test("the members are limited", async () => {
  const full = { ...state, lastNodeId: MEMBERS_MAX, members: Array.from({ length: MEMBERS_MAX }, (_, id) => ({ id })) };
  await expect(withMember(full, state.invitations[0], { id: MEMBERS_MAX + 1 }, {})).rejects.toThrow("the limit");
});
