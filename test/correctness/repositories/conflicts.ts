/** The conflicts between the first two tasks. */
import type { Content } from './files.ts';
import type { Editor, Problem } from './ledger.ts';
import type { Conflict } from './scenario.ts';

/** Contents by file name; undefined deletes the file. */
type Files = Readonly<Record<string, Content | undefined>>;

const binary = (text: string): Buffer => Buffer.from(`\0${text}`);
const MOVED = 'a file that\nboth tasks\nmove\n';

const SIDES: Record<Conflict, Record<'base' | 't1' | 't2' | 'resolved', Files>> = {
  text: { base: { file: 'base\n' }, t1: { file: 'one\n' }, t2: { file: 'two\n' }, resolved: { file: 'one\ntwo\n' } },
  binary: {
    base: { file: binary('base') },
    t1: { file: binary('one') },
    t2: { file: binary('two') },
    resolved: { file: binary('one and two') },
  },
  'delete-modify': {
    base: { file: 'to be deleted or modified\n' },
    t1: { file: undefined },
    t2: { file: 'modified\n' },
    resolved: { file: 'modified, and still needed\n' },
  },
  rename: {
    base: { file: MOVED },
    t1: { file: undefined, one: MOVED },
    t2: { file: undefined, two: MOVED },
    resolved: { file: undefined, one: undefined, two: undefined, both: MOVED },
  },
  mode: {
    base: {},
    t1: { file: 'added twice\n' },
    t2: { file: { executable: 'added twice\n' } },
    resolved: { file: { executable: 'added twice, and executable\n' } },
  },
  link: {
    base: { file: { link: 'base' } },
    t1: { file: { link: 'one' } },
    t2: { file: { link: 'two' } },
    resolved: { file: { link: 'both' } },
  },
};

export const CONTESTED = 'contested/';

function filesOf(kinds: readonly Conflict[], side: 'base' | 't1' | 't2' | 'resolved'): Files {
  const entries = kinds.flatMap((kind) =>
    Object.entries(SIDES[kind][side]).map(([name, content]) => [`${CONTESTED}${kind}/${name}`, content] as const),
  );
  return Object.fromEntries(entries);
}

export function contestedFiles(kinds: readonly Conflict[]): Files {
  return filesOf(kinds, 'base');
}

export function takeSide(editor: Editor, kinds: readonly Conflict[]): void {
  apply(editor, filesOf(kinds, editor.task.script.id === 't1' ? 't1' : 't2'));
}

/** For the task that is merged second. `t1` only edits files, and `t2` also stages them. */
export function conflictProblem(kind: Conflict): Problem {
  return {
    name: `${CONTESTED}${kind}/`,
    async correct(editor) {
      apply(editor, filesOf([kind], 'resolved'));
      if (editor.task.script.id === 't2') await editor.shell.run(`git add --all ${CONTESTED}${kind}`);
    },
  };
}

function apply(editor: Editor, files: Files): void {
  for (const [path, content] of Object.entries(files)) {
    if (content === undefined) editor.remove(path);
    else editor.write(path, content);
  }
}
