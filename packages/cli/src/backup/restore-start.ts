// Confirms a restore and starts it. If it replaces the data of a stack, it is a release that the cluster carries out.
import { hash } from 'node:crypto';
import type { ApiObject } from '@berth/api';
import { serversLack } from '@berth/api/backup';
import {
  awaitTurn,
  executeRestore,
  finding,
  type RestoreContent,
  type RestoreOrder,
  type RestorePlan,
  reviewRestore,
  stackNameOf,
  submitRelease,
  type Turn,
} from '@berth/compose/internal';
import type { World } from '@berth/world';
import type { ApiClient } from '../client/api-client.ts';
import { watchRelease } from '../stack/release-watch.ts';
import { ReviewDialogue, type ReviewFlags } from '../stack/review-dialogue.ts';
import { type StackContext, stackCommandLine } from '../stack/stack-context.ts';
import { confirmed } from '../terminal/confirmation.ts';
import { progressLines } from '../terminal/progress-display.ts';
import type { Terminal } from '../terminal/terminal.ts';

export interface RestoreContext {
  readonly client: ApiClient;
  readonly terminal: Terminal;
  readonly world: World;
}

/** As for a deploy, the wait for another release ends after this time. */
const timeoutSeconds = 600;

export class RestoreStart {
  readonly #context: RestoreContext;
  /** Those whose data is replaced. The release belongs to the first. */
  readonly #stacks: readonly StackContext[];
  readonly #turn: Turn | undefined;
  #accepted: readonly string[] | undefined;

  private constructor(context: RestoreContext, stacks: readonly StackContext[], turn: Turn | undefined) {
    this.#context = context;
    this.#stacks = stacks;
    this.#turn = turn;
  }

  /** Waits for the active releases of the stacks. This must precede the plan. */
  static async inTurn(
    context: RestoreContext,
    { claim, into, objects, replace, sources }: RestoreContent,
    isCopy: boolean,
  ): Promise<RestoreStart> {
    const claims = objects.filter(
      ({ past, target }) => past['kind'] === 'PersistentVolumeClaim' && Object.hasOwn(sources, claim ?? target.name),
    );
    const names = replace && !isCopy ? new Set(claims.flatMap(({ past }) => stackNameOf(past) ?? [])) : [];
    const stacks = [...names].sort().map((stack) => ({ ...context, stack, namespace: into }));
    const turns: (Turn | undefined)[] = [];
    for (const each of stacks)
      turns.push(await awaitTurn({ ...each, client: each.client.withRetries(each.world) }, timeoutSeconds));
    const isManaged = turns[0] !== undefined && !(await serversLack(context.client, 'restoreReleases'));
    return new RestoreStart(context, stacks, isManaged ? turns[0] : undefined);
  }

  /** A stack gets the review of a deploy. Returns whether the restore may begin. */
  async confirm(
    backup: string,
    summary: string,
    { restorations }: RestorePlan,
    flags: ReviewFlags & { readonly claim?: string | undefined },
  ): Promise<boolean> {
    const [first] = this.#stacks;
    if (first === undefined) return await confirmed(this.#context.terminal, summary, flags.yes === true);
    const restored = restorations.map(({ past }) => past as unknown as ApiObject);
    const reviews = await Promise.all(this.#stacks.map((each) => reviewRestore(each, restored)));
    const stack = this.#stacks.map((each) => each.stack).join(', ');
    const subject = flags.claim === undefined ? stack : `claim ${flags.claim} in ${stack}`;
    const effect = `The data of ${subject} returns to the backup ${backup}, and the services that mount it restart. All later writes to it are set aside`;
    const dialogue = new ReviewDialogue({ ...first, stack }, flags);
    const changes = reviews.flatMap((each) => each.changes);
    const findings = [...reviews.flatMap((each) => each.findings), finding('earlier-data', backup, effect)];
    const isConfirmed = await dialogue.confirm({ changes, findings }, summary);
    this.#accepted = dialogue.details.accepted;
    return isConfirmed;
  }

  /** Resolves with whether the restore has succeeded. `outdated`: another release got ahead, and nothing was changed. */
  async run(backup: string, order: RestoreOrder, shown: RestorePlan): Promise<boolean | 'outdated'> {
    const { client, terminal, world } = this.#context;
    const [stack] = this.#stacks;
    const reader = client.withRetries(world);
    const request = { restore: order, details: { restoreOf: backup, accepted: this.#accepted } };
    const started =
      stack &&
      this.#turn &&
      (await submitRelease({ ...stack, client: reader }, request, { ...this.#turn, timeoutSeconds }));
    if (started === 'outdated') return started;
    if (stack !== undefined && started !== undefined && started !== 'refused') {
      const { end, status } = await watchRelease(stack, started, { wait: true, timeoutSeconds });
      if (end !== 'finished')
        throw new Error(
          `the cluster cannot be reached, and continues the restore. To see its result, run "${stackCommandLine('watch', stack)}"`,
        );
      if (status.error !== undefined) throw new Error(status.error);
      if (status.phase === 'Cancelled') throw new Error(`the restore has not succeeded: ${status.message}`);
      return status.phase === 'Outdated' ? 'outdated' : status.phase === 'Succeeded';
    }
    const show = progressLines(terminal, world);
    return await executeRestore(
      {
        ...{ client, reader, terminal, namespace: order.content.into, isManaged: false },
        uuid: () => world.random.uuid(),
        sha256: (text) => hash('sha256', text),
        sleep: (ms) => world.timers.sleep(ms),
        progress: (text) => (text === '' ? terminal.status(text) : show(text)),
        isCancelled: () => false,
      },
      order,
      shown,
    );
  }
}
