/** What Berth does with an Ingress annotation of another controller. */
export type AnnotationRow = {
  readonly controller: string;
  /** A trailing `*` stands for any text. An exact key wins, and then the longest one. */
  readonly key: string;
} & (
  | {
      readonly treatment: 'applied';
      readonly effect: string;
      readonly example: string;
      /** The annotations without which the example has no effect. */
      readonly requires?: Readonly<Record<string, string>>;
      /** The annotation of ingress-nginx that has the same meaning, without its prefix. */
      readonly sameAs?: string;
    }
  | {
      /** `refused` keeps the Ingress from being served. `ignored` causes a warning, because responses can differ. */
      readonly treatment: 'refused' | 'ignored';
      readonly remedy: string;
      /** Values, in lower case, that ask for what Berth does anyway. */
      readonly harmless?: readonly string[];
    }
  /** It tunes the other controller, and changes no response. */
  | { readonly treatment: 'tuning' }
);

/** `names` are without the prefix, and separated by spaces. */
export interface RowFactory {
  applied(names: string, example: string, effect: string, requires?: Readonly<Record<string, string>>): AnnotationRow[];
  sameAs(names: string, example: string, nginxName: string): AnnotationRow[];
  refused(names: string, remedy: string, harmless?: readonly string[]): AnnotationRow[];
  ignored(names: string, remedy: string, harmless?: readonly string[]): AnnotationRow[];
  tuning(names: string): AnnotationRow[];
}

export const nginxPrefix = 'nginx.ingress.kubernetes.io/';

export function rowsOf(controller: string, prefix: string): RowFactory {
  const rows = <const T>(names: string, row: T) =>
    names.split(/\s+/).map((name) => ({ controller, key: prefix + name, ...row }));
  return {
    applied(names, example, effect, others = {}) {
      const requires = Object.fromEntries(Object.entries(others).map(([name, value]) => [prefix + name, value]));
      return rows(names, { treatment: 'applied', effect, example, requires });
    },
    sameAs: (names, example, sameAs) =>
      rows(names, { treatment: 'applied', effect: `The same as \`${sameAs}\` of ingress-nginx.`, example, sameAs }),
    refused: (names, remedy, harmless = ['', 'false', 'off']) =>
      rows(names, { treatment: 'refused', remedy, harmless }),
    ignored: (names, remedy, harmless = []) => rows(names, { treatment: 'ignored', remedy, harmless }),
    tuning: (names) => rows(names, { treatment: 'tuning' }),
  };
}
