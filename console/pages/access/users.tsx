/** The users that log in with a password. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { unambiguous } from "../../../src/core/security/ineffective.ts";
import { idPath, type RequestError, send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import { done, nothingToDo, type Result } from "../../lib/results.ts";
import { param } from "../../lib/router.ts";
import { ActionDialog } from "../../ui/dialog.tsx";
import { TextField } from "../../ui/fields.tsx";
import { Notice } from "../../ui/status.tsx";
import type { Column } from "../../ui/table.tsx";
import { actionColumn, List, type User } from "./list.tsx";

const nameOf = ({ name }: User): string => name;

const COLUMNS: readonly Column<User>[] = [
  { title: "User", sort: (row) => row.name, wrap: true, cell: ({ name }) => unambiguous(name) },
  {
    title: "Mechanisms",
    wideOnly: true,
    cell: ({ credentials }) => credentials.map(({ mechanism }) => mechanism).join(", "),
  },
  actionColumn("edit", "alter", ({ name }) => `Change the password of ${name}`, nameOf),
  actionColumn("delete", "alter", ({ name }) => `Delete ${name}`, nameOf),
];

export function Users(): VNode {
  const [dialog, item] = [param("dialog"), param("item")];
  return (
    <>
      <List name="users" noun="user" columns={COLUMNS}>
        A user logs in with one password on every listener. Users from the brokers' files, such as
        admin, and users with a certificate or a token are not listed.
      </List>
      {dialog === "create" && <SetPassword />}
      {dialog === "edit" && item !== undefined && <SetPassword user={item} />}
      {dialog === "delete" && item !== undefined && <Delete user={item} />}
    </>
  );
}

/** Creates a user unless `user` is given. */
function SetPassword({ user }: { user?: string }): VNode {
  const [name, setName] = useState("");
  const [password, setPassword] = useState("");
  const isNew = user === undefined;
  async function run(): Promise<Result> {
    if (isNew) await send("POST", "/users", { name, password });
    else await send("PATCH", idPath("users", user), { password });
    return done(isNew ? `Created user ${name}.` : `Changed the password of ${user}.`);
  }
  return (
    <ActionDialog
      title={isNew ? "Create a user" : `Change the password of ${user}`}
      action={isNew ? "Create user" : "Change password"}
      command={ottla(isNew ? "user create" : "user password", [user ?? (name || "NAME")])}
      run={run}
    >
      {isNew && <TextField label="Name" required value={name} onChange={setName} />}
      <TextField
        label="Password"
        hint={
          isNew
            ? "The user gets the rights of the ACLs for its name and for User:*."
            : "The user's sessions end."
        }
        secret
        required
        autocomplete="new-password"
        value={password}
        onChange={setPassword}
      />
    </ActionDialog>
  );
}

function Delete({ user }: { user: string }): VNode {
  async function run(): Promise<Result> {
    try {
      await send("DELETE", idPath("users", user));
      return done(`Deleted user ${user}.`);
    } catch (thrown) {
      if ((thrown as RequestError).code !== "RESOURCE_NOT_FOUND") throw thrown;
      return nothingToDo(`User ${user} was already gone.`);
    }
  }
  return (
    <ActionDialog
      title={`Delete ${user}`}
      action="Delete user"
      danger
      command={ottla("user delete", [user])}
      run={run}
    >
      <Notice tone="warn">
        The user's sessions end. The user's ACLs and quotas stay, and apply to a new user of the
        same name.
      </Notice>
    </ActionDialog>
  );
}
