/** Finds unquoted text that YAML has cut at ` #`, as in `prompt: Fix issue #12`. */
import type { YamlValue } from '../agents/yaml.ts';
import { KEYS, namesOf } from './fields.ts';
import type { Keys } from './key.ts';
import { REVIEWER } from './keys.ts';
import { type Problem, quoted } from './problems.ts';

const FREE_TEXT_KEYS = new Set(
  [KEYS, REVIEWER].flatMap((keys: Keys) => namesOf(keys).filter((name) => keys[name]?.isFreeText)),
);

/** Two spaces before `#` and one after it, as yamllint requires, mark a comment that is meant as one. */
const COMMENT_GAP = /(?<=\S)(?:[ \t]{2,}|\t)(?=#\s)/;

export interface Cut extends Problem {
  /** Nothing is left of the value, which is an error. */
  readonly isEmpty: boolean;
}

/** The position of each such `#` in `text`, which `root` was read from. Messages omit the text, which may be a secret. */
export function findCuts(text: string, root: YamlValue): readonly Cut[] {
  const visit = (value: YamlValue, key: string, keyAt?: number): readonly Cut[] => {
    if (value.kind === 'list') return value.items.flatMap((item) => visit(item, key));
    if (value.kind === 'map') {
      return [...value.entries.values()].flatMap((one) =>
        visit(one.value, key === 'env' || one.key === 'text' ? key : one.key, one.keyAt),
      );
    }
    const isEmpty = value.kind === 'empty';
    const end = isEmpty ? value.at : value.plainEnd;
    const isCommand = key === 'executor' && !isEmpty && value.text.startsWith('exec:');
    if (end === undefined || !(FREE_TEXT_KEYS.has(key) || isCommand)) return [];
    // Text that starts with `#` and continues on the next line loses its beginning.
    const offsets = keyAt === undefined || isEmpty ? [end] : [text.indexOf(':', keyAt) + 1, end];
    return offsets
      .flatMap((offset) => cutAt(text, offset) ?? [])
      .map((at) => ({ at, isEmpty, message: messageFor(key) }));
  };
  return visit(root, '');
}

/** The offset of a `#` that is next after `offset` on its line, unless it is meant as a comment. */
function cutAt(text: string, offset: number): number | undefined {
  let at = offset;
  while (text[at] === ' ' || text[at] === '\t') at += 1;
  return text[at] === '#' && !COMMENT_GAP.test(text.slice(offset - 1, at + 2)) ? at : undefined;
}

function messageFor(key: string): string {
  const remedy = 'quote the whole value, or for a comment put two spaces before `#` and one after it';
  return `\`#\` starts a YAML comment, so the rest of this line is not part of ${quoted(key)}; ${remedy}`;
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
