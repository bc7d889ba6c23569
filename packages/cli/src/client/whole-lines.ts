const lineFeed = 0x0a;

/**
 * Splits a stream into chunks that end at a line boundary, so that several streams can be interleaved. Prefixes each
 * line with `label`.
 */
export async function* wholeLines(stream: AsyncIterable<Uint8Array>, label = ''): AsyncGenerator<Buffer, void> {
  const head = Buffer.from(label);
  let begun: Uint8Array[] = [];
  for await (const chunk of stream) {
    const end = chunk.lastIndexOf(lineFeed) + 1;
    if (end > 0) {
      yield labelled(Buffer.concat([...begun, chunk.subarray(0, end)]), head);
      begun = [];
    }
    if (end < chunk.length) begun.push(chunk.subarray(end));
  }
  if (begun.length > 0) yield labelled(Buffer.concat(begun), head);
}

function labelled(lines: Buffer, label: Buffer): Buffer {
  if (label.length === 0) return lines;
  const pieces: Buffer[] = [];
  for (let start = 0; start < lines.length;) {
    const end = lines.indexOf(lineFeed, start) + 1 || lines.length;
    pieces.push(label, lines.subarray(start, end));
    start = end;
  }
  return Buffer.concat(pieces);
}
