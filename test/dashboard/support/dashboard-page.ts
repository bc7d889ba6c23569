import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import axe from 'axe-core';
import { type Browser, chromium, type Page } from 'playwright-core';
import type { HollowFleet } from '../../system/support/hollow-fleet.ts';
import { keepLogs } from '../../system/support/kept-logs.ts';

/** An accessibility violation reported by axe. */
interface AxeViolation {
  readonly id: string;
  readonly nodes: readonly { readonly html: string; readonly failureSummary?: string }[];
}

/** Launches the distribution's Chromium. */
export async function openBrowser(flags: readonly string[] = []): Promise<Browser> {
  const executablePath = execFileSync('sh', ['-c', 'command -v chromium'], { encoding: 'utf8' }).trim();
  // These tests run as root, for which Chromium's sandbox is not available.
  return await chromium.launch({ executablePath, args: ['--no-sandbox', ...flags] });
}

export interface Visit {
  readonly page: Page;
  /** The errors that the page has logged or thrown since it was opened. */
  readonly pageErrors: readonly string[];
}

interface PageOptions {
  readonly width?: number;
  readonly colorScheme?: 'dark' | 'light';
}

const errorsOfPage = new WeakMap<Page, readonly string[]>();

/** Opens an empty page and records its errors. */
export async function openPage(browser: Browser, { colorScheme = 'light', width = 1280 }: PageOptions): Promise<Visit> {
  const context = await browser.newContext({ ignoreHTTPSErrors: true, colorScheme, viewport: { width, height: 800 } });
  const page = await context.newPage();
  const pageErrors: string[] = [];
  errorsOfPage.set(page, pageErrors);
  page.on('pageerror', (error) => pageErrors.push(error.message));
  page.on('console', (message) => {
    if (message.type() === 'error') pageErrors.push(message.text());
  });
  return { page, pageErrors };
}

/** Follows a link as `berth dashboard` prints it. */
export async function visit(
  browser: Browser,
  { send, url }: Pick<HollowFleet, 'send' | 'url'>,
  options: PageOptions = {},
): Promise<Visit> {
  const visited = await openPage(browser, options);
  const { code } = await send<{ readonly code: string }>({ method: 'POST', path: '/berth/v1/session/links' });
  await visited.page.goto(`${url}/dashboard/#enter=${code}`);
  await visited.page.getByRole('navigation', { name: 'Views' }).waitFor();
  return visited;
}

/** Returns one line for each violation that axe finds on the current page. */
export async function accessibilityViolations(page: Page): Promise<readonly string[]> {
  // Use evaluate, because the content security policy allows only the page's own scripts.
  const violations = await page.evaluate<readonly AxeViolation[]>(
    `(async () => { const module = { exports: {} }; ${axe.source}; return (await (module.exports.run ?? axe.run)(document)).violations; })()`,
  );
  return violations.flatMap(({ id, nodes }) =>
    nodes.map(
      ({ failureSummary = '', html }) => `${id}: ${html.slice(0, 200)} ${failureSummary.replaceAll(/\s+/g, ' ')}`,
    ),
  );
}

/** Saves the address, the errors, the content and a screenshot of every open page. */
export function keepPages(browser: Browser): Promise<void> {
  return keepLogs(async (kept) => {
    for (const [index, page] of browser
      .contexts()
      .flatMap((context) => context.pages())
      .entries()) {
      const content = await page.locator('body').ariaSnapshot();
      writeFileSync(
        join(kept, `page-${index}.txt`),
        [page.url(), ...(errorsOfPage.get(page) ?? []), content].join('\n'),
      );
      await page.screenshot({ path: join(kept, `page-${index}.png`) });
    }
  });
}

/** Closes all pages, because an open page keeps watching and rendering. */
export async function closePages(browser: Browser): Promise<void> {
  for (const context of browser.contexts()) await context.close();
}
