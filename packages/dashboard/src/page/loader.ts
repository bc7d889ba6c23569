// The build puts this file into index.html, so that it needs no download itself. It cannot import anything.

/** The chunks and style sheets that each chunk needs directly. */
type Dependencies = Readonly<Record<string, readonly string[]>>;
type Chunk = (require: (path: string) => object, exports: object) => void;

const base = '/dashboard/';
/** The pauses between the attempts to download a file. After the last attempt, the download fails. */
const retryDelaysMs = [200, 500, 1_000, 2_000];
/** A request that takes longer counts as failed. */
const requestMsMax = 30_000;

const explanations = {
  unreachable: 'The server is not responding. Check your connection to it, and try again.',
  upgraded:
    'The server was upgraded, and no longer has this version of the dashboard. Copy any unsaved text, then reload the page.',
  failed: 'The server responds, but a file of the dashboard could not be downloaded.',
};

/** The error with which an `import()` of the page is rejected. */
export interface DownloadError extends Error {
  readonly downloadFailure: keyof typeof explanations;
}

const chunks = new Map<string, Chunk>();
const downloads = new Map<string, Promise<void>>();
const attempts = new Map<string, number>();

/** Downloads and runs the entry chunk. Until that succeeds, the page shows the reason and keeps trying. */
export async function startPage(entry: string, dependencies: Dependencies): Promise<void> {
  const download = async (name: string): Promise<void> => {
    const names = new Set([name]);
    for (const each of names) for (const needed of dependencies[each] ?? []) names.add(needed);
    // The style sheets of dependencies come first, so that a view can override them.
    const results = await Promise.allSettled([...names].reverse().map(downloadOnce));
    // All files have ended by now, so that trying again does not join a download that is about to fail.
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  };
  const modules = new Map<string, object>();
  const run = (path: string): object => {
    const name = path.replace('./', '');
    const known = modules.get(name);
    if (known !== undefined) return known;
    const chunk = chunks.get(name);
    if (chunk === undefined) throw new Error(`${name} is used before it was downloaded`);
    const exported = {};
    modules.set(name, exported);
    chunk(Object.assign(run, { download }), exported);
    return exported;
  };
  for (;;) {
    try {
      await download(entry);
      break;
    } catch (error) {
      const status = document.querySelector('#page [role="status"]');
      status?.replaceChildren(`The dashboard could not be loaded. ${(error as DownloadError).message}`);
    }
  }
  run(entry);
}

function downloadOnce(name: string): Promise<void> {
  const download = downloads.get(name) ?? downloadWithRetries(name);
  downloads.set(name, download);
  return download;
}

async function downloadWithRetries(name: string): Promise<void> {
  // The place of a style sheet in the cascade must not depend on how many attempts it takes.
  const place = name.endsWith('.css') ? document.head.appendChild(new Comment()) : undefined;
  for (const delayMs of [0, ...retryDelaysMs]) {
    if (delayMs > 0) await pause(delayMs);
    const attempt = attempts.get(name) ?? 0;
    attempts.set(name, attempt + 1);
    // A browser does not request a module again from a URL that has failed.
    const url = `${base}assets/${name}${attempt === 0 ? '' : `?retry=${attempt}`}`;
    const request = place === undefined ? requestChunk(name, url) : requestStyleSheet(place, url);
    if ((await Promise.race([request, pause(requestMsMax)])) === true || chunks.has(name)) return;
  }
  place?.remove();
  const downloadFailure = await diagnose(name);
  downloads.delete(name);
  throw Object.assign(new Error(explanations[downloadFailure]), { downloadFailure }) satisfies DownloadError;
}

async function requestChunk(name: string, url: string): Promise<boolean> {
  try {
    chunks.set(name, (await import(url)).default);
    return true;
  } catch {
    return false;
  }
}

function requestStyleSheet(place: Comment, href: string): Promise<boolean> {
  return new Promise((resolve) => {
    const link = Object.assign(document.createElement('link'), { rel: 'stylesheet', href });
    link.addEventListener('load', () => resolve(true));
    link.addEventListener('error', () => {
      link.remove();
      resolve(false);
    });
    place.before(link);
  });
}

/** The server's index.html names every file of its version. A proxy's own page names none. */
async function diagnose(name: string): Promise<DownloadError['downloadFailure']> {
  const html = await fetch(base, { cache: 'no-store', signal: AbortSignal.timeout(requestMsMax) })
    .then((response) => (response.ok ? response.text() : ''))
    .catch(() => '');
  if (!html.includes(`${base}assets/`)) return 'unreachable';
  return html.includes(name) ? 'failed' : 'upgraded';
}

function pause(durationMs: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, durationMs));
}
