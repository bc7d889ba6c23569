import { Transform } from 'node:stream';

const tag = /<[a-z][^>]*>/gi;
/** Matches HTML attributes that contain a URL, with their values. */
const address =
  /(\s(?:action|background|cite|classid|codebase|data|formaction|href|icon|longdesc|manifest|poster|profile|src|usemap)\s*=\s*)("[^"]*"|'[^']*'|[^\s"'>]+)/gi;
/** Longer text is not treated as a tag. */
const tagBytesMax = 64 * 1024;

/** Rewrites every URL in the tags of a page. All other bytes are preserved, in any ASCII-compatible encoding. */
export function rewriteLinks(rewrite: (address: string) => string): Transform {
  let rest = '';
  const changed = (text: string): Buffer =>
    Buffer.from(
      text.replace(tag, (whole) =>
        whole.replace(address, (_all, before: string, given: string) => {
          const quote = /^["']/.exec(given)?.[0] ?? '';
          const value = quote === '' ? given : given.slice(1, -1);
          return `${before}${quote}${rewrite(value)}${quote}`;
        }),
      ),
      'latin1',
    );
  return new Transform({
    transform(chunk: Buffer, _encoding, done) {
      const text = rest + chunk.toString('latin1');
      const opened = text.lastIndexOf('<');
      const isOpen = opened > text.lastIndexOf('>') && text.length - opened < tagBytesMax;
      rest = isOpen ? text.slice(opened) : '';
      done(null, changed(isOpen ? text.slice(0, opened) : text));
    },
    flush(done) {
      done(null, changed(rest));
    },
  });
}
