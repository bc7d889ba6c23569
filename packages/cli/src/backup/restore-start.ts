// Confirms a restore and starts it. If it replaces the data of a stack, it is a release that the cluster carries out.
import { hash } from 'node:crypto';
import type { ApiObject } from '@berth/api';
import { checkRestoreRole } from '@berth/client';
import {
  awaitTurn,
  executeRestore,
  findingText,
  PlanTooLarge,
  type RestoreContent,
  type RestoreOrder,
  type RestorePlan,
  restoredData,
  reviewRestore,
  stackNameOf,
  submitRelease,
  type Turn,
} from '@berth/stack';
import type { World } from '@berth/world';
import type { ApiClient } from '../client/api-client.ts';
import { returningAccess } from '../restore/returning-access.ts';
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
  readonly #namespace: string;
  #accepted: readonly string[] | undefined;

  private constructor(context: RestoreContext, namespace: string, stacks: readonly StackContext[], turn?: Turn) {
    this.#context = context;
    this.#namespace = namespace;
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
    const turns: Turn[] = [];
    for (const each of stacks)
      turns.push(await awaitTurn({ ...each, client: each.client.withRetries(each.world) }, timeoutSeconds));
    return new RestoreStart(context, into, stacks, turns[0]);
  }

  /** A stack gets the review of a deploy. Returns whether the restore may begin. */
  async confirm(
    backup: string,
    summary: string,
    { replaced, restorations }: RestorePlan,
    flags: ReviewFlags & { readonly claim?: string | undefined },
  ): Promise<boolean> {
    const [first] = this.#stacks;
    if (replaced.size > 0) await checkRestoreRole(this.#context.client, this.#namespace);
    const access = returningAccess(restorations);
    if (first === undefined)
      return await confirmed(
        this.#context.terminal,
        [...access.map(findingText), summary].join('\n'),
        flags.yes === true,
      );
    const restored = restorations.map(({ past }) => past as unknown as ApiObject);
    const reviews = await Promise.all(this.#stacks.map((each) => reviewRestore(each, restored)));
    const stack = this.#stacks.map((each) => each.stack).join(', ');
    const subject = flags.claim === undefined ? stack : `claim ${flags.claim} in ${stack}`;
    const dialogue = new ReviewDialogue({ ...first, stack }, flags);
    const changes = reviews.flatMap((each) => each.changes);
    const findings = [...reviews.flatMap((each) => each.findings), ...access, restoredData(backup, subject)];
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
      (await submitRelease({ ...stack, client: reader }, request, { ...this.#turn, timeoutSeconds }).catch((error) => {
        // A refusal would leave no way to this backup, so it is restored like a namespace without a stack.
        if (!(error instanceof PlanTooLarge)) throw error;
        terminal.error(
          'Warning: the objects are too large for a release, so do not interrupt this command or deploy meanwhile',
        );
      }));
    if (started === 'outdated') return started;
    if (stack && started) {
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
