import { mkdir } from 'node:fs/promises';
import { entryOrigin } from '@berth/raft';
import { realWorld } from '@berth/world';
import { ConsensusDriver } from '../../../packages/store/src/consensus/consensus-driver.ts';
import { unpackFrames } from '../../../packages/store/src/consensus/frame-packing.ts';
import { compileOptions } from '../../../packages/store/src/embedded/options.ts';
import type { AdminOutcome } from '../../../packages/store/src/link/admin.ts';
import type { FromCore } from '../../../packages/store/src/link/core-messages.ts';
import { packProposals } from '../../../packages/store/src/link/proposal-packing.ts';
import { encodeAddress } from '../../../packages/store/src/member-record.ts';
import type { MemberRequest, MemberSetup } from './berth-member.ts';
import { type Drive, RateWindow } from './in-process-drive.ts';

const session = 1;

/**
 * The consensus core of one member, with its log, disk and peers but no state machine. Committed entries are only
 * counted.
 */
class CoreAlone {
  #driver: ConsensusDriver | undefined;
  #role = '';
  #voters = 0;
  #clusterId = '';
  #sequence = 0;
  #committed: (count: number) => void = () => undefined;
  readonly #administered = new Map<number, (outcome: AdminOutcome) => void>();

  async start({ options }: MemberSetup): Promise<void> {
    await mkdir(options.dataDirectory, { recursive: true });
    const { core } = compileOptions({ ...options, world: realWorld });
    const log = (message: FromCore): void => this.#onMessage(message);
    this.#driver = await ConsensusDriver.start(realWorld, core, log, async () => ({ kind: 'empty' }));
  }

  async answer(question: MemberRequest): Promise<unknown> {
    switch (question.kind) {
      case 'leads':
        return this.#role === 'leader';
      case 'voters':
        return this.#voters;
      case 'add':
        return await this.#add(question.member);
      case 'drive':
        return await this.#drive(question.drive);
      default:
        throw new Error(`a core-only member does not support "${question.kind}"`);
    }
  }

  async #add({
    directory,
    promote = true,
    ...member
  }: Extract<MemberRequest, { kind: 'add' }>['member']): Promise<unknown> {
    const { promise, resolve } = Promise.withResolvers<AdminOutcome>();
    const id = this.#administered.size + 1;
    this.#administered.set(id, resolve);
    const address = encodeAddress({ ...member, promote });
    this.#driver?.receive({ kind: 'administer', id, request: { kind: 'add', directory, address } });
    const outcome = await promise;
    if (outcome.kind !== 'done') throw new Error(outcome.message);
    return { clusterId: this.#clusterId, groupId: outcome.groupId, memberId: outcome.member };
  }

  /** Replaces each committed batch with an equal batch of new proposals. */
  async #drive({ outstanding, valueBytes, until }: Drive): Promise<number> {
    if (until.kind !== 'time') throw new Error('a core-only member supports only timed runs');
    const payload = new Uint8Array(valueBytes);
    const propose = (count: number): void => {
      const proposals = Array.from({ length: count }, () => {
        this.#sequence += 1;
        return { session, sequence: this.#sequence, ackedBelow: this.#sequence - outstanding, payload };
      });
      this.#driver?.receive({ kind: 'propose', ...packProposals(proposals) });
    };
    const window = new RateWindow(until);
    const { promise, resolve } = Promise.withResolvers<number>();
    this.#committed = (count) => {
      if (window.count(count)) return propose(count);
      this.#committed = () => undefined;
      resolve(window.perSecond());
    };
    propose(outstanding);
    return await promise;
  }

  #onMessage(message: FromCore): void {
    switch (message.kind) {
      case 'started':
        this.#clusterId = message.identity.clusterId;
        return;
      case 'role':
        this.#role = message.role;
        return;
      case 'configuration':
        this.#voters = message.configuration.voters.length;
        return;
      case 'administered':
        this.#administered.get(message.id)?.(message.outcome);
        return;
      case 'checkpoint':
        this.#driver?.receive({ kind: 'checkpointed', index: message.index });
        return;
      case 'apply':
        this.#applied(message.frames);
        return;
      case 'refused':
      case 'fatal':
        throw new Error(`the core failed: ${message.kind === 'fatal' ? message.reason : message.message}`);
      default:
    }
  }

  #applied(frames: Uint8Array): void {
    const entries = unpackFrames(frames);
    const own = entries.filter((entry) => entryOrigin(entry).session === session).length;
    // Notify asynchronously, as a separate thread would, because the core is in the middle of a step.
    queueMicrotask(() => {
      const last = entries.at(-1);
      if (last !== undefined) this.#driver?.receive({ kind: 'applied', index: last.index });
      if (own > 0) this.#committed(own);
    });
  }
}

const core = new CoreAlone();
await core.start(JSON.parse(process.argv[2] ?? '') as MemberSetup);
process.on('message', async ({ id, question }: { id: number; question: MemberRequest }) => {
  const reply = await core.answer(question).then(
    (value) => ({ id, value }),
    (error: unknown) => ({ id, error: String(error) }),
  );
  process.send?.(reply);
});
process.on('disconnect', () => process.exit(0));
process.send?.({ id: 0, value: undefined });
