/**
 * Fills in the arguments of a skill as Claude Code does.
 * Source: https://code.claude.com/docs/en/skills#available-string-substitutions
 */

/** The text of a skill, split at its placeholders. */
export type SkillTemplate = readonly Part[];

interface Part {
  /** The text of the part if no argument replaces it. */
  readonly text: string;
  /** The position of the argument that replaces the part, or `all` for the whole text of the arguments. */
  readonly argument?: number | 'all';
}

/** Splits `text` at `$ARGUMENTS`, `$ARGUMENTS[N]`, `$N`, and the names that the skill's `frontmatter` declares. */
export function skillTemplate({ frontmatter, text }: Record<'frontmatter' | 'text', string>): SkillTemplate {
  const names = argumentNames(frontmatter);
  const named = names.map((name) => String.raw`${RegExp.escape(name)}(?![[\w])|`).join('');
  // An amount such as `$1.00` is no placeholder. A single backslash escapes either.
  const placeholder = String.raw`((?<!\\)\\\$\d|(?:(?<!\\)\\)?\$(?:${named}ARGUMENTS(?:\[\d+\])?|(?:0|[1-9]\d*)(?!\w|[.,]\d)))`;
  return text.split(new RegExp(placeholder)).map((piece, at): Part => {
    if (at % 2 === 0) return { text: piece };
    const rest = piece.slice(1);
    if (piece.startsWith('\\')) return { text: rest };
    if (names.includes(rest)) return { text: '', argument: names.indexOf(rest) };
    if (rest === 'ARGUMENTS') return { text: '', argument: 'all' };
    return { text: piece, argument: Number(rest.replaceAll(/\D/g, '')) };
  });
}

/** The names in the key `arguments`, which is a list or a string of words. The other keys need not be valid YAML. */
function argumentNames(frontmatter: string): readonly string[] {
  const value = /^arguments *:(.*(?:\r?\n(?:[ \t#\]-].*)?$)*)/m.exec(frontmatter)?.[1] ?? '';
  return value.split(/\s#.*|[\s,[\]"']/).filter((word) => !/^(?:[|>]?-?|\d+)$/.test(word));
}

/** The text of a skill that gets no arguments. */
export function withoutArguments(template: SkillTemplate): string {
  return template.map(({ text }) => text).join('');
}

/**
 * The source of the function `fill(template, args)` for a hook's script. Quotes and an escaped space keep an argument
 * together. If no placeholder is replaced, the arguments follow the text.
 */
export const FILL_SCRIPT = String.raw`
function fill(template, args) {
  const piece = /'([^']*)'|"((?:[^"\\]|\\[^])*)"|\\(\s)|(?<!\S)["'][^]*|\S/g;
  const words = (args.match(new RegExp("(?:" + piece.source + ")+", "g")) ?? []).map((word) =>
    word.replace(piece, (whole, single, double, space) => single ?? double ?? space ?? whole));
  const values = { ...words, all: args };
  const isUsed = template.some(({ argument, text }) => argument !== undefined && (argument in values || text === ""));
  return template.map(({ argument, text }) => values[argument] ?? text).join("") + (args && !isUsed ? "\n\nARGUMENTS: " + args : "");
}`;
