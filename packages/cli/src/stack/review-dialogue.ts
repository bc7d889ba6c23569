// Prints a review, and asks what the table of harms says to ask.
import { notPrepared, type ReleaseDetails } from '@berth/compose';
import {
  acceptanceFault,
  acceptanceOf,
  acceptFlags,
  accepts,
  decide,
  type Finding,
  findingText,
  type StackReview,
} from '@berth/compose/internal';
import { canAsk, confirmed } from '../terminal/confirmation.ts';
import type { Terminal } from '../terminal/terminal.ts';

export interface ReviewFlags {
  readonly dryRun?: boolean | 'client';
  readonly yes?: boolean | undefined;
  /** Each is `CODE` or `CODE:SUBJECT`. */
  readonly accept?: readonly string[] | undefined;
}

const marks = { added: ['+', 'green'], changed: ['~', 'yellow'], removed: ['-', 'red'] } as const;

/** Prints the findings that matter most last, under a heading. */
export function printFindings(terminal: Terminal, findings: readonly Finding[]): void {
  const print = (prefix: string, own: readonly Finding[]): void => {
    for (const text of new Set(own.map(findingText))) terminal.error(prefix + text);
  };
  const { doubt = [], failure = [], note = [], ...dangers } = Object.groupBy(findings, ({ harm }) => harm);
  print('Note: ', note);
  print('Warning: ', doubt);
  if (Object.keys(dangers).length > 0) terminal.error('\n!! This can break a site or lose data:');
  print('Warning: ', Object.values(dangers).flat());
  print('Warning: deploy would fail: ', failure);
}

/** The reviews of one command, which may plan several times. No finding is printed or asked twice. */
export class ReviewDialogue {
  /** For the record of the release: the findings of the last review that needed a confirmation. */
  details: Pick<ReleaseDetails, 'accepted'> = {};
  readonly #stack: string;
  readonly #terminal: Terminal;
  readonly #flags: ReviewFlags;
  readonly #answered: string[] = [];
  readonly #printed = new Set<string>();

  constructor({ stack, terminal }: { readonly stack: string; readonly terminal: Terminal }, flags: ReviewFlags) {
    const fault = flags.accept?.map(acceptanceFault).find(Boolean);
    if (fault !== undefined) throw new Error(`--accept: ${fault}`);
    this.#stack = stack;
    this.#terminal = terminal;
    this.#flags = flags;
  }

  /** As `confirm`, for a plan that is not final. It prints nothing unless it has to ask or to refuse. */
  async confirmEarly({ changes, findings: all }: StackReview): Promise<boolean> {
    // A build or a pull may remove an obstacle.
    const findings = all.filter(({ harm }) => harm !== 'failure');
    const { ask, refuse } = this.#decide(findings);
    return ask.length + refuse.length === 0 || (await this.#show({ changes, findings }));
  }

  /**
   * Prints the review, and returns whether the change may begin, which a dry run never may. Throws after a refusal.
   * A terminal is asked about `summary` even without a finding.
   */
  async confirm(review: StackReview, summary?: string): Promise<boolean> {
    for (const each of this.#flags.accept ?? [])
      if (!review.findings.some((found) => accepts(each, found)))
        this.#terminal.error(`Note: --accept ${each} matches no finding, so you can remove it`);
    return await this.#show(review, summary);
  }

  #decide(findings: readonly Finding[]) {
    const { accept = [], yes } = this.#flags;
    return decide(findings, { canAsk: canAsk(this.#terminal), yes, accepted: [...accept, ...this.#answered] });
  }

  /** Prints the review, and returns its findings. Throws if one of them is an obstacle. */
  report({ changes, findings }: StackReview): readonly Finding[] {
    const [terminal, { dryRun }] = [this.#terminal, this.#flags];
    const suffix = dryRun ? ' (dry run)' : '';
    const none = `No service, host name, port or volume of ${this.#stack} changes${suffix}.`;
    // A script has the line of each unchanged object.
    if (changes.length > 0) terminal.line(`Changes to ${this.#stack}${suffix}:`);
    else if (terminal.isInteractive) terminal.line(none);
    for (const { action, note, subject } of changes)
      terminal.line(`  ${terminal.style(marks[action][1], `${marks[action][0]} ${subject}`)}${note ? ` ${note}` : ''}`);
    const { failures = [], others = [] } = Object.groupBy(findings, ({ harm }) =>
      harm === 'failure' ? 'failures' : 'others',
    );
    printFindings(
      terminal,
      others.filter((each) => !this.#printed.has(findingText(each))),
    );
    for (const each of others) this.#printed.add(findingText(each));
    if (failures.length > 0) throw notPrepared(failures.map(findingText));
    return others;
  }

  async #show(review: StackReview, summary?: string): Promise<boolean> {
    const [terminal, { dryRun, yes }] = [this.#terminal, this.#flags];
    const { accept, ask, refuse } = this.#decide(this.report(review));
    const needs = `needs a confirmation. If it is intended, pass ${acceptFlags([...refuse, ...ask])}, or --yes to accept everything`;
    if (summary !== undefined) terminal.line(summary + (dryRun ? ' (dry run)' : ''));
    if (dryRun && refuse.length + ask.length > 0)
      terminal.error(`Without --dry-run, the command would ${ask.length > 0 ? 'ask' : 'stop'}, because this ${needs}`);
    if (dryRun) return false;
    if (refuse.length > 0) throw notPrepared([`this ${needs}`]);
    const asks = ask.length > 0 || (summary !== undefined && !yes && canAsk(terminal));
    const warning = ask.length > 0 ? 'This may be a mistake: see the warnings above.' : undefined;
    if (asks && !(await confirmed(terminal, warning, false))) return false;
    this.#answered.push(...ask.map(acceptanceOf));
    const accepted = [...new Set([...accept, ...ask].map(acceptanceOf))];
    this.details = accepted.length > 0 ? { accepted } : {};
    return true;
  }
}
