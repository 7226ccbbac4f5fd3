import { isLinearizable, type Model, type Operation } from '../../support/simulation/linearizability.ts';

export interface Write {
  readonly key: string;
  /** Unique. */
  readonly value: string;
  /** Written only if this is the record's version. */
  readonly expect: number | undefined;
  readonly invokedAt: number;
  /** The answer: the version written, `refused`, or undefined when it is not known what became of it. */
  version: number | 'refused' | undefined;
  returnedAt: number;
}

export interface Read {
  readonly key: string;
  /** 0 and undefined where there is no record. */
  readonly version: number;
  readonly value: string | undefined;
  readonly invokedAt: number;
  readonly returnedAt: number;
}

/** Why answers about records are not linearizable; undefined when they are. */
export function explainRecords(writes: readonly Write[], reads: readonly Read[]): string | undefined {
  const versions = new Map<string, number>();
  const told = [...reads, ...writes].flatMap(({ value, version }) => {
    return value !== undefined && typeof version === 'number' ? [{ value, version }] : [];
  });
  for (const { value, version } of told) {
    const known = versions.get(value) ?? version;
    if (known !== version) return `${value} has versions ${known} and ${version}`;
    versions.set(value, version);
  }
  const refused = writes.find(({ value, version }) => version === 'refused' && versions.has(value));
  if (refused !== undefined) return `${refused.value} was refused, and written`;
  const keys = [...new Set([...writes, ...reads].map(({ key }) => key))];
  const wrong = keys.find((key) => {
    const ofKey = <T extends { readonly key: string }>(calls: readonly T[]): T[] =>
      calls.filter((call) => call.key === key);
    return !isLinearizable(VERSIONED, [
      ...writeOperations(ofKey(writes), versions),
      ...ofKey(reads).map(readOperation),
    ]);
  });
  return wrong && `the calls for record ${wrong} have no order that fits their times`;
}

/** Writes without an answer that no client has read are left out: no answer depends on them. */
function writeOperations(
  writes: readonly Write[],
  versions: ReadonlyMap<string, number>,
): readonly Operation<Call, number>[] {
  return writes.flatMap(({ value, expect, invokedAt, returnedAt }) => {
    const version = versions.get(value);
    return version === undefined
      ? []
      : [{ input: { kind: 'write', version, expect }, output: version, invokedAt, returnedAt }];
  });
}

function readOperation({ version, invokedAt, returnedAt }: Read): Operation<Call, number> {
  return { input: { kind: 'read' }, output: version, invokedAt, returnedAt };
}

type Call =
  { readonly kind: 'read' } | { readonly kind: 'write'; readonly version: number; readonly expect: number | undefined };

/** One record, whose version is its whole state: each write has a higher one than those before it. */
const VERSIONED: Model<number, Call, number> = {
  initial: 0,
  isRead: ({ kind }) => kind === 'read',
  step(state, input, output) {
    if (input.kind === 'read') return output === state ? state : undefined;
    return input.version > state && (input.expect ?? state) === state ? input.version : undefined;
  },
  growth: { isReset: () => false, leadsTo: (state, output) => state <= output },
};
