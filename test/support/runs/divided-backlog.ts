import { readFileSync } from 'node:fs';
import { BacklogProject } from './backlog.ts';

const DIVIDER = readFileSync(new URL('divider.mjs', import.meta.url), 'utf8');
const NUMBERS = [1, 2, 3, 4];
const PLAN = {
  criteria: NUMBERS.map((number) => ({ id: `item-${number}`, text: 'A title', item: true, coveredBy: ['fixes'] })),
  tasks: [{ id: 'fixes', prompt: 'Do all.' }],
};
const REPAIR = { summary: 'It is half done.', tasks: [{ id: 'repair', title: 'Repair', prompt: 'Finish it.' }] };

/** While the file `strict` exists, the tester finds item-2 unmet until it has been repaired. */
const TESTER = `const isUnmet = (id) => id === "item-2" && fs.existsSync(process.argv[1]) && !fs.existsSync("item-2.fix");
  const criteria = [${NUMBERS}].map((n) => "item-" + n).map((id) => ({ id, status: isUnmet(id) ? "unmet" : "met", evidence: "ran ls" }));
  console.log("VERDICT " + process.env.RAFT_REVIEW_ID + ": " + JSON.stringify({ criteria }))`;

const AGENT = `: \${TASK_ID:=plan}
  if [ "$AGENT_NAME" = divider ]; then
    echo "$TASK_ID" >>"$here/divided"; cp "$1" "$here/prompt"; . "$here/divide.sh"
  fi
  case $TASK_ID in
    plan) echo '${JSON.stringify(PLAN)}' ;;
    replan*) echo '${JSON.stringify(REPAIR)}' ;;
    check*) node -e '${TESTER}' "$here/strict" ;;
    repair) echo x >item-2.fix; printf '%s\\n' DONE 'COMMIT: fix: finish it' ;;
    fixes) for n in 1 2; do echo "test $n" >item-$n.test; done
      changed=$(sed 's/ old$/ new/' list); echo "$changed" >list
      echo both >item-3+item-4; echo 'item-1 is private' >>private.txt
      printf '%s\\n' DONE 'COMMIT: fix: do all' '' 'Assisted-by: A model' ;;
  esac`;

/** A backlog whose one task has four items, of which two share a file. `divide` is the script that divides it. */
export function backlogOf(divide = 'exec node "$here/divider.mjs" "$1"') {
  const backlog = new BacklogProject(NUMBERS.map((number) => ({ number, title: `Wish ${number}` })));
  const { project, repository } = backlog;
  const settings = JSON.stringify({ permissions: { deny: ['Read(private.txt)'] } });
  repository.commit({
    list: `item-1 old\n${'kept\n'.repeat(9)}item-2 old\n`,
    'private.txt': 'A secret.\n',
    '.claude/settings.json': settings,
  });
  repository.git('push', '--quiet', 'origin', 'main');
  project.write('divider.mjs', DIVIDER);
  project.write('divide.sh', divide);
  const verify = `echo "$TASK_IDS" >>'${project.folder}/verified'`;
  const plan = ['plan', '--label', 'ready', '--executor', backlog.agent(AGENT), '--verify', verify, '--no-review'];
  const run = (...flags: readonly string[]) => backlog.command(...plan, '--run', '--yes', '--agents', '1', ...flags);
  const subjects = () => repository.git('log', '--reverse', '--format=%s', 'origin/main..main').split('\n');
  return { backlog, project, repository, run, subjects };
}
