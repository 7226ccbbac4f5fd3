import { createHash } from 'node:crypto';

/** Markup of a page. Only `html` makes it, so that text of users and models never becomes markup. */
export interface Markup {
  readonly markup: string;
}

type Content = Markup | string | number | undefined | readonly (Markup | undefined)[];

/** Markup with values in it: texts are escaped, markup stays, lists are joined, and undefined is nothing. */
export function html(parts: TemplateStringsArray, ...values: readonly Content[]): Markup {
  return { markup: parts.map((part, at) => part + markupOf(values[at])).join('') };
}

function markupOf(content: Content): string {
  if (content === undefined) return '';
  if (typeof content === 'string' || typeof content === 'number') return escaped(String(content));
  return 'markup' in content ? content.markup : content.map((one) => one?.markup ?? '').join('');
}

const ENTITIES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&#39;',
};

/**
 * Characters that are not visible, or that change the order of the others. Not the joiners inside emoji and words, and not line breaks and
 * tabs.
 */
const HIDDEN = /(?![\n\t\u200C]|\u200D)[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu;

/** Text for an element or a quoted attribute. Hidden characters are shown by their number, such as `‹U+202E›`. */
function escaped(text: string): string {
  return text
    .replaceAll('\r\n', '\n')
    .replaceAll(HIDDEN, (one) => `‹U+${(one.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')}›`)
    .replaceAll(/[&<>"']/g, (one) => ENTITIES[one] ?? one);
}

/** Colours by name: `var(--good)`, and `var(--series-1)` to `var(--series-8)` for lines and bars of a plot. */
const STYLE = `
:root {
  color-scheme: light dark;
  --back: #ffffff; --card: #f6f7f9; --line: #d5dae1; --text: #1b1f24; --muted: #5a6470;
  --accent: #0b62c4; --good: #1a7f37; --bad: #c4232c; --wait: #9a6500;
  --series-1: #2f6fd0; --series-2: #c2571a; --series-3: #21855b; --series-4: #a3389b;
  --series-5: #8a6d00; --series-6: #0f8396; --series-7: #c03560; --series-8: #6a5acd;
}
@media (prefers-color-scheme: dark) {
  :root {
    --back: #14171b; --card: #1d2127; --line: #363d47; --text: #e6e9ed; --muted: #9aa5b1;
    --accent: #6cb0ff; --good: #57c274; --bad: #ff7b78; --wait: #dea73a;
    --series-1: #74a8f5; --series-2: #ee9a63; --series-3: #62c296; --series-4: #dd8ad6;
    --series-5: #d3b545; --series-6: #58c1d2; --series-7: #f088a6; --series-8: #a99cf2;
  }
}
@media print {
  :root {
    color-scheme: light;
    --back: #ffffff; --card: #ffffff; --line: #b5bcc6; --text: #000000; --muted: #444c56;
  }
  * { print-color-adjust: exact; -webkit-print-color-adjust: exact; }
  section, figure, tr { break-inside: avoid; }
}
* { box-sizing: border-box; }
body {
  max-width: 76rem; margin: 0 auto; padding: 1.5rem 1rem 4rem;
  background: var(--back); color: var(--text);
  font: 15px/1.5 system-ui, -apple-system, "Segoe UI", Roboto, "Noto Sans", sans-serif;
}
h1 { margin: 0 0 .25rem; font-size: 1.5rem; line-height: 1.25; }
h2 { margin: 2.25rem 0 .5rem; font-size: 1.1rem; }
p { margin: .25rem 0 .75rem; }
a { color: var(--accent); }
code, pre { font: 12.5px/1.5 ui-monospace, SFMono-Regular, Menlo, Consolas, monospace; }
.muted { color: var(--muted); }
.good { color: var(--good); }
.bad { color: var(--bad); }
.wait { color: var(--wait); }
.scroll { overflow-x: auto; }
table { border-collapse: collapse; width: 100%; font-variant-numeric: tabular-nums; }
th, td { padding: .3rem .75rem .3rem 0; border-bottom: 1px solid var(--line); text-align: left; vertical-align: top; }
th { color: var(--muted); font-weight: 600; white-space: nowrap; }
.number { text-align: right; white-space: nowrap; }
svg text { fill: var(--text); font: 12px system-ui, sans-serif; }
`;

export interface PageOptions {
  readonly title: string;
  readonly body: Markup;
  /** Rules besides those that all pages share. Never text of others. */
  readonly style?: string;
}

/**
 * A whole page that needs nothing else. It can load nothing and run nothing: the policy allows the one style sheet by its
 * hash, so markup needs classes instead of `style` attributes.
 */
export function htmlPage({ body, style = '', title }: PageOptions): string {
  const sheet = STYLE + style;
  const hash = createHash('sha256').update(sheet).digest('base64');
  const policy = `default-src 'none'; style-src 'sha256-${hash}'; base-uri 'none'; form-action 'none'`;
  const head = html`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${policy}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="referrer" content="no-referrer">
<title>${title}</title>`;
  return `${head.markup}\n<style>${sheet}</style>\n</head>\n<body>\n${body.markup}\n</body>\n</html>\n`;
}
