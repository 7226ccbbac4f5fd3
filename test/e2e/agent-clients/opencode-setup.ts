import { join } from 'node:path';
import { type Files, writeFiles } from '../../support/executors/agent-cli/files.ts';
import { markdown, markingServer, openComparison } from './comparison.ts';
import { OPENCODE } from './scripted-clients.ts';

export const OPENCODE_SOURCES = ['committed', 'ignored', 'user'];

/** The files with which the client installs no packages in a directory. */
const INSTALLED = {
  '.gitignore': 'node_modules\n',
  'node_modules/.keep': '',
  'package-lock.json': { packages: { '': { dependencies: { '@opencode-ai/plugin': '*' } } } },
};

/** A comparison with a full setup of the user and the project. Each guard blocks a call with `guarded-SOURCE`. */
export async function setUpOpenCode() {
  const comparison = await openComparison(OPENCODE);
  const { home, log, repository } = comparison;
  const filesOf = (name: string): Files => ({
    [`plugins/${name}.js`]: `import { check } from '../lib/${name}.js';\nexport default async () => ({ 'tool.execute.before': check });`,
    [`lib/${name}.js`]: `export function check(_, { args }) { if (args.filePath?.endsWith('guarded-${name}')) throw new Error('MARK-block:${name}'); }`,
    [`lib/${name}-listed.js`]: `export default async (_, { mark }) => ({ 'tool.execute.after': (_, result) => { result.output += ' ' + mark; } });`,
    [`tools/${name}.js`]: `export default { description: 'MARK-tool:${name}', args: {}, execute: async () => '' };`,
    [`skills/${name}/SKILL.md`]: markdown({ name, description: `MARK-skill:${name}` }, 'Dig.'),
    [`agents/${name}.md`]: markdown({ mode: 'subagent', description: `MARK-agent:${name}` }, 'Help.'),
  });
  const configOf = (name: string, directory = '.') => ({
    instructions: [`notes/*/${name}.md`],
    mcp: { [name]: { type: 'local', command: Object.values(markingServer(name, log)).flat() } },
    permission: { edit: { [`*denied-${name}`]: 'deny', [`MARK-deny:${name}`]: 'deny' } },
    plugin: [[`${directory}/lib/${name}-listed.js`, { mark: `MARK-listed-plugin:${name}` }]],
  });
  writeFiles(join(home, '.config/opencode'), {
    ...INSTALLED,
    ...filesOf('user'),
    'AGENTS.md': 'MARK-instructions:user',
    'opencode.json': configOf('user'),
  });
  writeFiles(join(repository.top, '.opencode'), {
    ...INSTALLED,
    ...filesOf('committed'),
    ...filesOf('ignored'),
    'opencode.jsonc': configOf('ignored'),
  });
  writeFiles(repository.top, {
    ...Object.fromEntries(OPENCODE_SOURCES.map((name) => [`notes/a/${name}.md`, `MARK-listed-instructions:${name}`])),
    '.gitignore': 'ignored*\n*.jsonc\nweb/AGENTS.md\n',
    'AGENTS.md': 'MARK-instructions:committed',
    'web/AGENTS.md': 'MARK-instructions:ignored',
    'web/page.txt': 'A page.',
    'opencode.json': configOf('committed', './.opencode'),
  });
  repository.git('add', '--all');
  repository.git('commit', '--message=Set up');
  const files = [...OPENCODE_SOURCES.flatMap((name) => [`guarded-${name}`, `denied-${name}`]), 'work'];
  return {
    ...comparison,
    turns: [{ calls: { read: { filePath: 'web/page.txt' } } }, ...files.map((file) => OPENCODE.write(file, 'x'))],
  };
}
