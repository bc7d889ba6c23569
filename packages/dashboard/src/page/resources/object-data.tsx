import type { ApiObject } from '@berth/api';
import { type ReactElement, useMemo, useState } from 'react';
import { byteText } from '../model/amount-text.ts';
import { fieldsOf, isSecret } from '../model/object-yaml.ts';
import { CopyButton, DownloadButton, Section } from './detail-parts.tsx';

/** The keys of a ConfigMap or Secret. Each value of a Secret is hidden until the user asks for it. */
export function ObjectData({ object }: { readonly object: ApiObject }): ReactElement {
  const isHidden = isSecret(object);
  const entries = ['data', 'binaryData'].flatMap((field) =>
    Object.entries(fieldsOf(fieldsOf(object)[field])).map(([name, value]) => (
      <Value
        key={name}
        name={name}
        value={String(value ?? '')}
        isEncoded={isHidden || field === 'binaryData'}
        isSecret={isHidden}
      />
    )),
  );
  return <Section title="Data">{entries.length === 0 ? <p className="hint">No keys.</p> : entries}</Section>;
}

interface ValueProps {
  readonly name: string;
  readonly value: string;
  /** Whether the value is in base64. */
  readonly isEncoded: boolean;
  readonly isSecret: boolean;
}

function Value({ isEncoded, isSecret: needsRequest, name, value }: ValueProps): ReactElement {
  const [isShown, setShown] = useState(!needsRequest);
  const { bytes, text } = useMemo(() => decoded(value, isEncoded), [value, isEncoded]);
  const toggle = isShown ? 'Hide' : 'Show';
  return (
    <div className="object-value">
      <div className="tools">
        <h3 className="name">{name}</h3>
        <small>
          {byteText(bytes.length)}
          {text === undefined ? ', binary' : ''}
        </small>
        {needsRequest && text !== undefined ? (
          <button type="button" className="quiet" aria-label={`${toggle} ${name}`} onClick={() => setShown(!isShown)}>
            {toggle}
          </button>
        ) : null}
        {text === undefined ? (
          <DownloadButton content={bytes} fileName={name} />
        ) : (
          <CopyButton text={text} what={name} />
        )}
      </div>
      {isShown && text ? (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: a scrollable region must be keyboard accessible.
        <pre className="object-text" tabIndex={0}>
          {text}
        </pre>
      ) : null}
    </div>
  );
}

/** The text is undefined if the bytes are not UTF-8. */
function decoded(value: string, isEncoded: boolean): { bytes: Uint8Array<ArrayBuffer>; text: string | undefined } {
  if (!isEncoded) return { bytes: new TextEncoder().encode(value), text: value };
  const bytes = Uint8Array.fromBase64(value);
  try {
    return { bytes, text: new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes) };
  } catch {
    return { bytes, text: undefined };
  }
}
