import { afterAll, beforeAll, describe, test } from 'vitest';
import { history } from './history.ts';
import { leadership } from './leadership.ts';
import { pages } from './pages.ts';
import { reads } from './reads.ts';
import { Scope, type Subject } from './subject.ts';
import { transactions } from './transactions.ts';
import { watches } from './watches.ts';

const suites = { reads, transactions, watches, history, pages, leadership };

/** The contract tests of `Store`, which run against every engine. */
export function storeContract(engine: string, open: () => Promise<Subject>, openLimitMs = 30_000): void {
  describe(`the store contract, implemented by ${engine}`, () => {
    let subject: Subject;
    beforeAll(async () => {
      subject = await open();
    }, openLimitMs);
    afterAll(async () => {
      await subject?.close();
    });
    for (const [suite, cases] of Object.entries(suites)) {
      describe(suite, () => {
        for (const [index, { title, run }] of cases.entries()) {
          test(title, async () => {
            await run(new Scope(subject, `/contract/${suite}/${index}/`));
          });
        }
      });
    }
  });
}
