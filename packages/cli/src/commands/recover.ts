import { recoverState, storeFolder, validAccounts } from '@berth/control-plane';
import { chooseSurvivor, inspectMember, type Survivor } from '@berth/store';
import type { World } from '@berth/world';
import type { ApiClient } from '../client/api-client.ts';
import { type MemberEntry, type MemberList, readMembers } from '../client/members.ts';
import { confirmed } from '../terminal/confirmation.ts';
import { formatTable } from '../terminal/table.ts';
import type { Terminal } from '../terminal/terminal.ts';

/** Servers that do not respond within this time count as lost. */
const answerTimeoutMs = 3_000;

/**
 * `berth recover` without `--data-dir`: queries the log position of every running server and prints the recovery steps.
 * Changes nothing. Exit code 0 if a server can be recommended.
 */
export async function lookForSurvivors(client: ApiClient, terminal: Terminal): Promise<number> {
  const own = await readMembers(client);
  const { items } = own;
  // A stored address may be outdated, or belong to another server by now.
  const responses = [own, ...(await Promise.all(items.map((member) => askSurvivor(client, member))))];
  const answers = items.map(({ name }) => responses.find((each) => each?.servedBy === name && each.log !== undefined));
  const rows = items.map((member, at) => {
    const log = answers[at]?.log;
    return log === undefined
      ? [member.name, terminal.style('red', 'unreachable'), '', '', member.dataDir]
      : [member.name, log.quarantined ? 'quarantined' : 'running', ...position(log), member.dataDir];
  });
  const head = ['SERVER', 'STATE', 'LAST ENTRY', 'COMMITTED', 'DATA DIRECTORY'];
  for (const line of formatTable([head, ...rows])) terminal.line(line);
  terminal.line();
  const alive = answers.filter((answer) => answer?.log !== undefined).length;
  const voters = items.filter(({ role }) => role === 'voter').length;
  if (items.some(({ leader }) => leader)) {
    terminal.line('The cluster has a leader, so no recovery is needed.');
    return 0;
  }
  const { reason, recommended } = chooseSurvivor(items.flatMap((member, at) => survivorOf(member, answers[at])));
  terminal.line(
    `${alive} of ${items.length} servers respond; ${Math.floor(voters / 2) + 1} voters are needed for a quorum.`,
  );
  if (alive < items.length)
    terminal.line(
      'If the servers have new addresses, run this command on each, and use the one with the latest entry (highest term, then index).',
    );
  terminal.line(
    `If possible, restart the other servers with their disks, so that no data is lost. If they are permanently lost:`,
  );
  terminal.line();
  if (recommended === undefined) {
    terminal.line(reason);
    return 1;
  }
  const dataDir = items.find(({ name }) => name === recommended)?.dataDir ?? 'DIR';
  terminal.line(`  ${reason}.`);
  terminal.line(`  Stop all servers. On the machine of ${recommended}, run: berth recover --data-dir ${dataDir}`);
  terminal.line(
    `  Start ${recommended}. Then empty the data directories of the other servers and join them again ("berth member add").`,
  );
  terminal.line(`  If ${recommended} has a new address, set it as --server of each agent, and restart the agents.`);
  return 0;
}

async function askSurvivor(client: ApiClient, member: MemberEntry): Promise<MemberList | undefined> {
  return readMembers(await client.atServer(member), AbortSignal.timeout(answerTimeoutMs)).catch(() => undefined);
}

function position({ lastIndex, lastTerm, commitIndex }: NonNullable<MemberList['log']>): readonly string[] {
  return [`${lastIndex} of term ${lastTerm}`, String(commitIndex)];
}

function survivorOf({ name }: MemberEntry, answer: MemberList | undefined): readonly Survivor[] {
  if (answer?.log === undefined) return [];
  const { lastIndex, lastTerm, quarantined } = answer.log;
  const storage = quarantined
    ? { verdict: 'quarantined' as const, reasons: ['it is quarantined'] }
    : { verdict: 'ok' as const, reasons: [] };
  return [{ name, inspection: { clusterId: '', lastIndex, lastTerm, storage } }];
}

export interface RecoverFlags {
  /** The data directories of stopped servers: one, or several that were copied to this machine. */
  readonly dataDir: readonly string[];
  readonly yes?: boolean;
  readonly acceptLoss?: boolean;
  readonly afterRevision?: number;
}

/**
 * `berth recover --data-dir DIR...`: after confirmation, makes the most up-to-date of these stopped servers the only
 * member of its cluster.
 */
export async function recover(terminal: Terminal, world: World, flags: RecoverFlags): Promise<number> {
  const survivors = await Promise.all(
    flags.dataDir.map(async (dataDir) => ({
      name: dataDir,
      inspection: await inspectMember(world, storeFolder(dataDir)),
    })),
  );
  const { ranking, reason, recommended } = chooseSurvivor(survivors);
  const rows = survivors.map(({ name, inspection }) => [
    name,
    inspection.members.find(({ memberId }) => memberId === inspection.memberId)?.name ??
      `member ${inspection.memberId}`,
    `${inspection.lastIndex} of term ${inspection.lastTerm}`,
    String(inspection.revision),
    inspection.storage.verdict,
  ]);
  const head = ['DATA DIRECTORY', 'SERVER', 'LAST ENTRY', 'REVISION', 'STORAGE'];
  for (const line of formatTable([head, ...rows])) terminal.line(line);
  terminal.line();
  terminal.line(`${reason}.`);
  const chosen = recommended ?? (flags.acceptLoss === true ? ranking[0]?.name : undefined);
  if (chosen === undefined) return 1;
  const others = survivors[0]?.inspection.members.length ?? 1;
  const warning = `${chosen} will become the only member of its cluster. Data that only the other ${others - 1} held will be lost, including the latest revocations, and they must join again with empty data directories.`;
  if (!(await confirmed(terminal, warning, flags.yes === true))) return 1;
  const { revision } = await recoverState({
    note: (text) => terminal.error(`Warning: ${text}`),
    world,
    dataDirectory: storeFolder(chosen),
    acceptLoss: flags.acceptLoss === true,
    afterRevision: flags.afterRevision,
    amend(values) {
      const accounts = validAccounts(values).join(', ');
      if (accounts !== '')
        terminal.line(`These accounts have access. If you have revoked one, revoke it again: ${accounts}`);
      return [];
    },
  });
  terminal.line(
    `recovered at revision ${revision}; the recovery is recorded in the cluster state. Start the server now.`,
  );
  return 0;
}
