// Who gets access again when the whole cluster returns to an earlier state.
import { validAccounts } from '@berth/control-plane';
import { readSnapshotState } from '@berth/store';
import { confirmed } from '../terminal/confirmation.ts';
import type { Terminal } from '../terminal/terminal.ts';

export interface AccountFlags {
  /** Each is `admin/NAME` or `user/NAME`. */
  readonly revoke?: readonly string[];
  readonly yes?: boolean;
}

/** Also verifies the file. */
export async function accountsInSnapshot(file: string): Promise<readonly string[]> {
  const { kvs } = await readSnapshotState(file);
  return validAccounts(({ from, to = '' }) => kvs.filter(({ key }) => key >= from && key < to));
}

/** Empty if nobody gets access. */
export function accountLines(accounts: readonly string[], { revoke = [] }: AccountFlags): readonly string[] {
  const unknown = revoke.find((each) => !accounts.includes(each));
  if (unknown !== undefined)
    throw new Error(
      `--revoke: expected an account of the restored state (${accounts.join(', ') || 'it has none'}), got ${JSON.stringify(unknown)}`,
    );
  const valid = accounts.filter((each) => !revoke.includes(each));
  if (valid.length === 0) return [];
  return [
    `These accounts get their earlier access, even if you have revoked them since: ${valid.join(', ')}. To keep one out, pass it as in --revoke ${valid.at(-1)}. Roles and tokens return to that state too.`,
  ];
}

export async function confirmAccounts(
  terminal: Terminal,
  accounts: readonly string[],
  flags: AccountFlags,
): Promise<void> {
  for (const line of accountLines(accounts, flags))
    if (!(await confirmed(terminal, line, flags.yes === true))) throw new Error('the restore was declined');
}
