/** One block, from `-----BEGIN LABEL-----` to its END line. */
export interface PemBlock {
  readonly label: string;
  /** Base64 without white space. */
  readonly body: string;
  /** Whether headers such as `Proc-Type: 4,ENCRYPTED` precede the body. */
  readonly hasHeaders: boolean;
}

const boundary = /^-----(BEGIN|END) ([^-]*)-----\s*$/;

/** Parses PEM blocks (RFC 7468). Text between blocks and unterminated blocks are ignored. */
export function pemBlocks(text: string): readonly PemBlock[] {
  const blocks: PemBlock[] = [];
  let open: { readonly label: string; readonly lines: string[] } | undefined;
  for (const line of text.split('\n')) {
    const [, side, label = ''] = boundary.exec(line) ?? [];
    if (side === 'BEGIN') open = { label, lines: [] };
    else if (side === undefined) open?.lines.push(line.trim());
    else {
      if (open?.label === label) blocks.push(blockOf(label, open.lines));
      open = undefined;
    }
  }
  return blocks;
}

function blockOf(label: string, lines: readonly string[]): PemBlock {
  const body = lines.filter((line) => !line.includes(':'));
  return { label, body: body.join(''), hasHeaders: body.length < lines.length };
}

/** A block with its body (base64) in lines of 64 characters. */
export function pemText(label: string, body: string): string {
  return [`-----BEGIN ${label}-----`, ...(body.match(/.{1,64}/g) ?? []), `-----END ${label}-----`, ''].join('\n');
}
