/** The dialogs that grant a preset, and that add a user to a group. Both create plain ACLs. */

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import {
  EXCEPT_INTERNAL,
  grantsOf,
  membershipIn,
  type Preset,
  presetNames,
  presetWarning,
} from "../../protocol/acl-presets.ts";
import { GROUP_PREFIX } from "../../protocol/principals.ts";
import type { Acl } from "../../src/services/http/api-types.ts";
import { API, request } from "../lib/api.ts";
import { NOTHING_CHANGED } from "../lib/changes.ts";
import { words } from "../lib/format.ts";
import { FormDialog } from "../ui/dialog.tsx";
import { type FormValues, Input, Select } from "../ui/fields.tsx";
import { Notice } from "../ui/layout.tsx";
import { choices, resourceOf } from "./acl-parts.tsx";

export function GrantPreset(): JSX.Element {
  const [{ preset = "viewer", prefix }, setValues] = useState<FormValues>({});
  const submit = async (values: FormValues): Promise<string> => {
    const { acls, isChanged } = await request<{ acls: Acl[]; isChanged: boolean }>(
      "POST",
      `${API}/acls/preset`,
      values,
    );
    return isChanged ? `Granted ${values.preset} to ${acls[0]?.principal}` : NOTHING_CHANGED;
  };
  const all = grantsOf(preset as Preset, prefix?.trim());
  const granted = all.filter(({ resourceName }) => resourceName !== EXCEPT_INTERNAL);
  const warning = presetWarning(preset as Preset, prefix);
  const byResource = Map.groupBy(granted, ({ resourceType, resourceName }) => `${resourceType} ${resourceName}`);
  return (
    <FormDialog title="Grant a role" action="Grant" submit={submit} onInput={setValues}>
      <div class="grid fields">
        <Input label="Principal" name="principal" placeholder="Group:billing" required />
        <Select label="Role" name="preset" options={choices(presetNames.join(" "))} />
        <Input label="Only names that begin with" name="prefix" placeholder="Any" />
      </div>
      <ul aria-label="Its ACLs">
        {[...byResource].map(([resource, grants]) => (
          <li key={resource}>
            Allow {grants.map(({ operation }) => words(operation)).join(", ")} on {resourceOf(grants[0]!)}
            {resource === "TOPIC *" &&
              granted.length < all.length &&
              ", except the audit log and the other internal topics"}
          </li>
        ))}
      </ul>
      {warning && (
        <Notice tone="warn" title="Take care.">
          {warning}
        </Notice>
      )}
    </FormDialog>
  );
}

export function AddMember(): JSX.Element {
  const submit = async ({ user = "", group = "" }: FormValues): Promise<string> => {
    const principal = `User:${user.replace(/^\s*user:/i, "")}`;
    const membership = membershipIn(GROUP_PREFIX + group.replace(/^\s*group:/i, ""));
    const acl = await request<Acl>("POST", `${API}/acls`, { ...membership, principal, host: "*", permission: "ALLOW" });
    return `Added ${acl.principal} to ${acl.resourceName}`;
  };
  return (
    <FormDialog title="Add a user to a group" action="Add" submit={submit}>
      <p>For users whose groups do not come from a token. The membership is listed among the ACLs.</p>
      <div class="grid fields">
        <Input label="User" name="user" placeholder="alice" required />
        <Input label="Group" name="group" placeholder="billing" required />
      </div>
    </FormDialog>
  );
}
