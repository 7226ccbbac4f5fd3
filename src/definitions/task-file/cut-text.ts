/** Finds the values of a task file that are not the text which their author sees, as in `prompt: Fix issue #12`. */
import { isCustomExecutor } from '../agents/executor-name.ts';
import type { YamlValue } from '../agents/yaml.ts';
import { COMMENT_GAP } from '../agents/yaml-properties.ts';
import { type Slip, slipsIn, type TypedText } from '../agents/yaml-slips.ts';
import { KEYS, type KeyName, namesOf } from './fields.ts';
import type { Keys } from './key.ts';
import { type Problem, quoted } from './problems.ts';
import { REVIEWER } from './reviewer-keys.ts';

const USES = new Map<string, TypedText['use']>([
  ...[KEYS, REVIEWER].flatMap((keys: Keys) =>
    namesOf(keys).flatMap((name) => (keys[name]?.isFreeText ? [[name, 'other'] as const] : [])),
  ),
  ...(['run', 'setup', 'verify'] satisfies KeyName[]).map((name) => [name, 'command'] as const),
  ...(['prompt', 'goal', 'specification', 'acceptance', 'criteria', 'assumptions'] satisfies KeyName[]).map(
    (name) => [name, 'prompt'] as const,
  ),
]);

export type Cut = Problem & Pick<Slip, 'kind'>;

/** Each such place in `text`, which `root` was read from. */
export function findCuts(text: string, root: YamlValue): readonly Cut[] {
  const visit = (value: YamlValue, key: string, keyAt?: number): readonly Cut[] => {
    if (value.kind === 'list') return value.items.flatMap((item) => visit(item, key));
    if (value.kind === 'map') {
      return [...value.entries.values()].flatMap((one) =>
        visit(one.value, key === 'env' || one.key === 'text' ? key : one.key, one.keyAt),
      );
    }
    const isCommand = key === 'executor' && value.kind === 'scalar' && isCustomExecutor(value.text);
    const use = isCommand ? 'command' : USES.get(key);
    if (use === undefined) return [];
    const slips = slipsIn(text, { name: quoted(key), use, value, keyAt });
    return slips.map(({ at, hint, kind, message }) => ({ at, kind, message: `${message}; ${hint}` }));
  };
  return visit(root, '');
}

/** Restores the spaces before the comments of `before`. The YAML writer leaves one, with which they look like cut text. */
export function withCommentGaps({
  after,
  before = '',
}: {
  readonly after: string;
  readonly before: string | undefined;
}): string {
  const lines = before.split(/\r?\n/).map((line) => line.trimStart());
  const originals = new Map(lines.map((line) => [line.replace(COMMENT_GAP, ' '), line]));
  for (const line of lines) originals.delete(line);
  return after.replace(/\S.*/g, (line) => originals.get(line) ?? line);
}
