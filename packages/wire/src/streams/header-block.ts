import { createInflate, type Inflate } from 'node:zlib';

/** Headers of a stream, names in lower case. */
export type SpdyHeaders = Readonly<Record<string, string>>;

/** The SPDY/3 compression dictionary: length-prefixed names, then values. */
const names =
  'options|head|post|put|delete|trace|accept|accept-charset|accept-encoding|accept-language|accept-ranges|age|allow|authorization|cache-control|connection|content-base|content-encoding|content-language|content-length|content-location|content-md5|content-range|content-type|date|etag|expect|expires|from|host|if-match|if-modified-since|if-none-match|if-range|if-unmodified-since|last-modified|location|max-forwards|pragma|proxy-authenticate|proxy-authorization|range|referer|retry-after|server|te|trailer|transfer-encoding|upgrade|user-agent|vary|via|warning|www-authenticate|method|get|status|200 OK|version|HTTP/1.1|url|public|set-cookie|keep-alive|origin';
const values =
  '100101201202205206300302303304305306307402405406407408409410411412413414415416417502504505203 Non-Authoritative Information204 No Content301 Moved Permanently400 Bad Request401 Unauthorized403 Forbidden404 Not Found500 Internal Server Error501 Not Implemented503 Service UnavailableJan Feb Mar Apr May Jun Jul Aug Sept Oct Nov Dec 00:00:00 Mon, Tue, Wed, Thu, Fri, Sat, Sun, GMTchunked,text/html,image/png,image/jpg,image/gif,application/xml,application/xhtml+xml,text/plain,text/javascript,publicprivatemax-age=gzip,deflate,sdchcharset=utf-8charset=iso-8859-1,utf-,*,enq=0.';
const dictionary = Buffer.concat([...names.split('|').map(lengthAndText), Buffer.from(values)]);

/** Reads the header blocks of one direction, which form a single zlib stream. */
export class HeaderReader implements Disposable {
  readonly #inflate: Inflate = createInflate({ dictionary });

  async read(block: Buffer): Promise<SpdyHeaders> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#inflate.once('error', reject);
    this.#inflate.write(block, () => resolve());
    await promise;
    this.#inflate.off('error', reject);
    return parse((this.#inflate.read(this.#inflate.readableLength) as Buffer | null) ?? Buffer.alloc(0));
  }

  [Symbol.dispose](): void {
    this.#inflate.destroy();
  }
}

const emptyBlock = Buffer.from([0, 0, 0, 0xff, 0xff]);

/** Writes the header blocks of one direction. They are few and short, so they are stored uncompressed. */
export class HeaderWriter {
  #isFirst = true;

  write(headers: SpdyHeaders): Buffer {
    const pairs = Object.entries(headers).flatMap(([name, value]) => [lengthAndText(name), lengthAndText(value)]);
    const text = Buffer.concat([uint32(pairs.length / 2), ...pairs]);
    // RFC 1950 and 1951: the zlib header, a stored block, and an empty block that makes readers flush.
    const head = Buffer.alloc(5);
    head.writeUInt16LE(text.length, 1);
    head.writeUInt16LE(0xffff - text.length, 3);
    const start = this.#isFirst ? Buffer.from([0x78, 0x01]) : Buffer.alloc(0);
    this.#isFirst = false;
    return Buffer.concat([start, head, text, emptyBlock]);
  }
}

function parse(text: Buffer): SpdyHeaders {
  let at = 4;
  const next = (): string => {
    const start = at + 4;
    at = start + text.readUInt32BE(at);
    if (at > text.length) throw new Error('a header is longer than its block');
    return text.toString('utf8', start, at);
  };
  return Object.fromEntries(Array.from({ length: text.readUInt32BE(0) }, () => [next().toLowerCase(), next()]));
}

function lengthAndText(text: string): Buffer {
  const bytes = Buffer.from(text);
  return Buffer.concat([uint32(bytes.length), bytes]);
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}
