import { resources } from '@berth/api';
import type { RouteView } from './route-inputs.ts';

/** Signatures are not verified, because the clients' roots are unknown. */
export interface CertificateFacts {
  /** The DNS names of the first certificate, in lower case. */
  readonly names: ReadonlySet<string>;
  /** The first certificate, in the reader's own form. */
  readonly leaf: unknown;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  /** Why many clients reject it at any time. The text follows the words "the certificate". */
  readonly defect: string | undefined;
}

export interface CompilerThread {
  cpuMs(): number;
  /** Returns false if the work was terminated at the timeout. */
  runFor(timeoutMs: number, work: () => void): boolean;
  /** Calls `run` in the next turn of the event loop. */
  soon(run: () => void): void;
}

/** What the route compiler needs from its process. */
export interface CompilerPorts {
  /** A text says why the proxy cannot serve the pair. It follows the name of the Secret. */
  readKeyPair(chainPem: string, keyPem: string): CertificateFacts | string;
  /** Without it, a compilation neither yields nor stops. */
  readonly thread?: CompilerThread | undefined;
}

const connected = new WeakMap<object, CompilerPorts>();

/** Applies to all views with the same index of Ingresses, which also share the compiler's results. */
export function connectRouteCompiler(view: RouteView, ports: CompilerPorts): void {
  connected.set(view.of(resources.ingresses), ports);
}

export function portsOf(view: RouteView & { readonly ports?: CompilerPorts | undefined }): CompilerPorts | undefined {
  return view.ports ?? connected.get(view.of(resources.ingresses));
}
