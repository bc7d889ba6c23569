// Prints a review, and asks about the findings that stop the change.
import {
  acceptanceFault,
  acceptanceOf,
  acceptancesOf,
  acceptFlags,
  accepts,
  decide,
  type Finding,
  findingText,
  notPrepared,
  type ReleaseDetails,
  type StackReview,
} from '@berth/stack';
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
  const { notes, obstacles, open } = decide({ findings });
  print('Note: ', notes);
  if (open.length > 0) terminal.error('\n!! This can break a site, expose it or lose data:');
  print('Warning: ', open);
  print('Warning: deploy would fail: ', obstacles);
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
  #standing: StackReview['standing'];

  constructor({ stack, terminal }: { readonly stack: string; readonly terminal: Terminal }, flags: ReviewFlags) {
    const fault = flags.accept?.map(acceptanceFault).find(Boolean);
    if (fault !== undefined) throw new Error(`--accept: ${fault}`);
    this.#stack = stack;
    this.#terminal = terminal;
    this.#flags = flags;
  }

  /** As `confirm`, for a plan that is not final. It prints nothing unless it has to ask or to refuse. */
  async confirmEarly(review: StackReview): Promise<boolean> {
    // A build or a pull may remove an obstacle.
    const findings = review.findings.filter(({ code }) => code !== 'obstacle');
    return this.#decide(review).open.length === 0 || (await this.#show({ ...review, findings }));
  }

  /** For a plan that continues one which the user has confirmed. */
  assume({ findings }: StackReview): void {
    this.accept(decide({ findings }).open);
  }

  accept(findings: readonly Finding[]): void {
    const accepted = [...new Set([...(this.details.accepted ?? []), ...acceptancesOf(findings)])];
    this.details = accepted.length > 0 ? { accepted } : {};
  }

  /** Whether a flag or the Compose file names the finding. `--yes` does not. */
  names(found: Finding): boolean {
    const accepted = this.#flags.accept;
    return decide({ findings: [found], standing: this.#standing }, { accepted }).accepted.length > 0;
  }

  /**
   * Prints the review, and returns whether the change may begin, which a dry run never may. Throws after a refusal.
   * A terminal is asked about `summary` even without a finding.
   */
  async confirm(review: StackReview, summary?: string): Promise<boolean> {
    for (const each of this.#flags.accept ?? [])
      if (!each.startsWith('unrehearsed') && !review.findings.some((found) => accepts(each, found)))
        this.#terminal.error(`Note: --accept ${each} matches no finding, so you can remove it`);
    return await this.#show(review, summary);
  }

  #decide(review: StackReview) {
    const { accept = [], yes } = this.#flags;
    return decide(review, { yes, accepted: [...accept, ...this.#answered] });
  }

  /** Prints the review. Throws if it has an obstacle. */
  report(review: StackReview): void {
    const { changes } = review;
    const [terminal, { dryRun }] = [this.#terminal, this.#flags];
    const suffix = dryRun ? ' (dry run)' : '';
    const none = `No service, host name, port or volume of ${this.#stack} changes${suffix}.`;
    // A script has the line of each unchanged object.
    if (changes.length > 0) terminal.line(`Changes to ${this.#stack}${suffix}:`);
    else if (terminal.isInteractive) terminal.line(none);
    for (const { action, note, subject } of changes)
      terminal.line(`  ${terminal.style(marks[action][1], `${marks[action][0]} ${subject}`)}${note ? ` ${note}` : ''}`);
    const { notes, obstacles, open, accepted } = decide(review);
    const shown = [...notes, ...open].filter((each) => !this.#printed.has(findingText(each)));
    printFindings(terminal, shown);
    for (const each of shown) this.#printed.add(findingText(each));
    for (const each of acceptancesOf(accepted).filter((text) => !this.#printed.has(text))) {
      terminal.line(`Accepted earlier, or in x-berth-accept: ${each}`);
      this.#printed.add(each);
    }
    if (obstacles.length > 0) throw notPrepared(obstacles.map(findingText));
  }

  async #show(review: StackReview, summary?: string): Promise<boolean> {
    const [terminal, { dryRun, yes }] = [this.#terminal, this.#flags];
    this.report(review);
    const { accepted, open } = this.#decide(review);
    const entries = acceptancesOf(open).map((each) => JSON.stringify(each));
    const addition = review.committed?.length
      ? `${entries.join(', ')} to the list x-berth-accept of`
      : `\`x-berth-accept: [${entries.join(', ')}]\` to`;
    const inFile = review.committed ? `add ${addition} the Compose file, or ` : '';
    const needs = `needs a confirmation. If it is intended, ${inFile}pass ${acceptFlags(open)}, or --yes to accept everything`;
    if (summary !== undefined) terminal.line(summary + (dryRun ? ' (dry run)' : ''));
    if (dryRun && open.length > 0)
      terminal.error(
        `Without --dry-run, the command would ${canAsk(terminal) ? 'ask' : 'stop'}, because this ${needs}`,
      );
    if (dryRun) return false;
    if (open.length > 0 && !canAsk(terminal)) throw notPrepared([`this ${needs}`]);
    const asks = open.length > 0 || (summary !== undefined && !yes && canAsk(terminal));
    const warning = open.length > 0 ? 'This may be a mistake: see the warnings above.' : undefined;
    if (asks && !(await confirmed(terminal, warning, false))) return false;
    this.#answered.push(...open.map(acceptanceOf));
    this.#standing = review.standing;
    this.details = {};
    this.accept([...accepted, ...open]);
    return true;
  }
}
