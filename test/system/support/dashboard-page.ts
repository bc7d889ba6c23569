import { execFileSync } from 'node:child_process';
import { source as axeSource } from 'axe-core';
import { type Browser, chromium, type Page } from 'playwright-core';
import type { HollowFleet } from './hollow-fleet.ts';

/** What axe says of an element that somebody could not use. */
interface AccessFault {
  readonly id: string;
  readonly nodes: readonly { readonly html: string; readonly failureSummary?: string }[];
}

/** The Chromium of the distribution. */
export async function openBrowser(): Promise<Browser> {
  const executablePath = execFileSync('sh', ['-c', 'command -v chromium'], { encoding: 'utf8' }).trim();
  // Root, as which these tests run, has no sandbox of its own.
  return await chromium.launch({ executablePath, args: ['--no-sandbox'] });
}

export interface Visit {
  readonly page: Page;
  /** What the page has complained of since it was opened. */
  readonly complaints: readonly string[];
}

interface Look {
  readonly width?: number;
  readonly colorScheme?: 'dark' | 'light';
}

/** An empty page whose complaints are noted. */
export async function watched(browser: Browser, { colorScheme = 'light', width = 1280 }: Look): Promise<Visit> {
  const context = await browser.newContext({ ignoreHTTPSErrors: true, colorScheme, viewport: { width, height: 800 } });
  const page = await context.newPage();
  const complaints: string[] = [];
  page.on('pageerror', (error) => complaints.push(error.message));
  page.on('console', (message) => {
    if (message.type() === 'error') complaints.push(message.text());
  });
  return { page, complaints };
}

/** Follows a link as `berth dashboard` prints it. */
export async function visit(
  browser: Browser,
  { ask, url }: Pick<HollowFleet, 'ask' | 'url'>,
  look: Look = {},
): Promise<Visit> {
  const visited = await watched(browser, look);
  const { code } = await ask<{ readonly code: string }>({ method: 'POST', path: '/berth/v1/session/links' });
  await visited.page.goto(`${url}/dashboard/#enter=${code}`);
  await visited.page.getByRole('navigation', { name: 'Views' }).waitFor();
  return visited;
}

/** One line for each fault that axe finds on the page as it is now. */
export async function accessFaults(page: Page): Promise<readonly string[]> {
  // Beside the page's own scripts, which its policy allows alone.
  const faults = await page.evaluate<readonly AccessFault[]>(
    `(async () => { const module = { exports: {} }; ${axeSource}; return (await (module.exports.run ?? axe.run)(document)).violations; })()`,
  );
  return faults.flatMap(({ id, nodes }) =>
    nodes.map(
      ({ failureSummary = '', html }) => `${id}: ${html.slice(0, 200)} ${failureSummary.replaceAll(/\s+/g, ' ')}`,
    ),
  );
}

/** A page that is left open goes on watching and drawing. */
export async function closePages(browser: Browser): Promise<void> {
  for (const context of browser.contexts()) await context.close();
}
