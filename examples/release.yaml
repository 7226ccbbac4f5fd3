# A dry run of a release of this repository: the package is checked, packed, documented and staged, and nothing
# leaves the machine.
#
#   npx raft-manager run examples/release.yaml
#
# The tasks write to .raft-manager/work/<swarm>/. They run in the project directory under `bash -eu -o pipefail`,
# with TASK_ID, TASK_ATTEMPT, FENCE, AGENT_ID and SWARM_ID set.

retries: 0
env:
  npm_config_update_notifier: 'false'
tasks:
  - id: preflight
    title: Check the tools and the working tree
    priority: critical
    requires: [leader_election]
    run: |
      mkdir -p ".raft-manager/work/$SWARM_ID"
      node -e '
        const wanted = require("./package.json").engines.node.match(/\d+(\.\d+)*/)[0].split(".").map(Number);
        const have = process.versions.node.split(".").map(Number);
        const order = wanted.map((part, i) => have[i] - part).find((difference) => difference !== 0) ?? 0;
        console.log(`node ${process.versions.node} (requires ${wanted.join(".")} or newer)`);
        if (order < 0) process.exit(1);
      '
      echo "npm $(npm --version), $(git --version)"
      echo "commit $(git rev-parse --short HEAD), $(git status --porcelain | wc -l) files with uncommitted changes"

  - id: metadata
    title: Check the fields of package.json
    dependsOn: [preflight]
    requires: [consistency_verification]
    run: |
      node -e '
        const manifest = require("./package.json");
        const lock = require("./package-lock.json");
        const errors = [];
        for (const field of ["name", "version", "description", "license", "engines", "bin", "exports", "files"]) {
          if (manifest[field] === undefined) errors.push(`package.json has no ${field}`);
        }
        if (!/^\d+\.\d+\.\d+(-[\w.]+)?$/.test(manifest.version)) errors.push(`${manifest.version} is not a valid version`);
        if (lock.version !== manifest.version) errors.push(`the lock file has version ${lock.version}, expected ${manifest.version}`);
        for (const script of ["preinstall", "install", "postinstall"]) {
          if (manifest.scripts?.[script]) errors.push(`package.json must not have a ${script} script`);
        }
        console.log(errors.length === 0 ? `${manifest.name} ${manifest.version}: package.json is valid` : errors.join("\n"));
        if (errors.length > 0) process.exit(1);
      '

  - id: exports
    title: Import the package's exports
    dependsOn: [metadata]
    requires: [consistency_verification]
    run: |
      node --input-type=module -e '
        import { readFileSync, statSync } from "node:fs";
        const { bin, exports } = JSON.parse(readFileSync("package.json", "utf8"));
        for (const path of [...Object.values(bin), ...Object.values(exports["."])]) {
          console.log(`${path}: ${statSync(path).size} bytes`);
        }
        const library = await import(`file://${process.cwd()}/${exports["."].default}`);
        console.log(`exports ${Object.keys(library).join(", ")}`);
      '

  - id: licence-text
    title: Compare the licence with the manifest
    dependsOn: [metadata]
    requires: [consistency_verification]
    run: |
      licence=$(node -p 'require("./package.json").license')
      head -n 1 LICENSE | grep -qi "^$licence license"
      grep -q 'Permission is hereby granted, free of charge' LICENSE
      echo "LICENSE is the $licence licence, matching package.json"

  - id: dependency-licences
    title: Check the licence of every dependency
    dependsOn: [preflight]
    requires: [consistency_verification]
    env:
      ACCEPTED: MIT ISC Apache-2.0 BSD-2-Clause BSD-3-Clause 0BSD BlueOak-1.0.0 Unlicense Zlib
    run: |
      node -e '
        const accepted = new Set(process.env.ACCEPTED.split(" "));
        const isAccepted = (license = "") =>
          license.replace(/^\((.*)\)$/, "$1").split(" AND ").every((choice) => choice.split(" OR ").some((id) => accepted.has(id)));
        const { packages } = require("./package-lock.json");
        const shipped = Object.entries(packages).filter(([path, info]) => path !== "" && !info.dev);
        const rejected = shipped.filter(([, { license }]) => !isAccepted(license));
        const errors = rejected.map(([path, { license }]) => `${path}: ${license ?? "no licence"} is not accepted`);
        for (const name of Object.keys(require("./package.json").dependencies ?? {})) {
          if (!shipped.some(([path]) => path === `node_modules/${name}`)) errors.push(`${name} is not in the lock file`);
        }
        if (shipped.length === 0) errors.push("the lock file lists no runtime dependencies");
        console.log(`${shipped.length - rejected.length} of ${shipped.length} dependencies have an accepted licence`);
        for (const error of errors) console.error(error);
        if (errors.length > 0) process.exit(1);
      '

  - id: file-sizes
    title: Count source lines per directory
    dependsOn: [preflight]
    requires: [follower_management]
    run: |
      for folder in src/*/; do
        printf '%-16s %6d lines\n' "$folder" "$(find "$folder" -name '*.ts' -exec cat {} + | wc -l)"
      done
      longest=$(find src -name '*.ts' -exec wc -l {} + | awk '$2 != "total" && $1 > most { most = $1; line = $0 } END { print line }')
      echo "longest file: $longest"
      [ "$(awk '{ print $1 }' <<<"$longest")" -le 500 ]

  - id: leftovers
    title: Check for leftover TODO comments and debugger statements
    priority: low
    dependsOn: [preflight]
    requires: [follower_management]
    run: |
      if grep -rnE '(//|/\*|^ *\*) *(TODO|FIXME|XXX)\b|debugger;' src; then exit 1; fi
      echo "no leftovers in $(find src -name '*.ts' | wc -l) files"

  - id: links
    title: Check the links in the documentation
    priority: low
    dependsOn: [preflight]
    requires: [consistency_verification]
    run: |
      node -e '
        const { existsSync, readFileSync, readdirSync } = require("node:fs");
        const inFolder = (folder) => readdirSync(folder, { recursive: folder !== "." }).filter((name) => name.endsWith(".md")).map((name) => `${folder}/${name}`);
        const broken = [];
        let count = 0;
        for (const file of [".", "docs"].filter(existsSync).flatMap(inFolder)) {
          for (const [, target] of readFileSync(file, "utf8").matchAll(/\]\(([^)#\s]+)/g)) {
            if (/^[a-z]+:/.test(target)) continue;
            count += 1;
            if (!existsSync(`${file.slice(0, file.lastIndexOf("/"))}/${target}`)) broken.push(`${file}: ${target}`);
          }
        }
        console.log(broken.length === 0 ? `${count} links are valid` : `broken links:\n${broken.join("\n")}`);
        if (broken.length > 0) process.exit(1);
      '

  - id: release-notes
    title: Extract the release notes from the changelog
    dependsOn: [metadata]
    requires: [log_replication]
    run: |
      notes=".raft-manager/work/$SWARM_ID/release-notes.md"
      version=$(node -p 'require("./package.json").version')
      grep -m 1 '^## \[' CHANGELOG.md | grep -F "$version" || { echo "CHANGELOG.md does not begin with $version"; exit 1; }
      awk '/^## \[/ { if (inside) exit; inside = 1; next } inside' CHANGELOG.md >"$notes"
      echo "$(awk '/^- /' "$notes" | wc -l) changes in the release notes"

  - id: sbom
    title: Generate the SBOM (CycloneDX)
    dependsOn: [dependency-licences]
    requires: [log_replication]
    run: |
      work=".raft-manager/work/$SWARM_ID"
      sbom="$work/sbom.json"
      # `npm sbom --omit dev` also omits runtime dependencies that a development tool shares, so it gets a pruned copy.
      mkdir -p "$work/runtime"
      node -e '
        const { writeFileSync } = require("node:fs");
        const { devDependencies, ...manifest } = require("./package.json");
        const lock = require("./package-lock.json");
        const runtime = Object.entries(lock.packages).filter(([, info]) => !info.dev);
        lock.packages = { ...Object.fromEntries(runtime), "": manifest };
        writeFileSync(`${process.argv[1]}/package.json`, JSON.stringify(manifest));
        writeFileSync(`${process.argv[1]}/package-lock.json`, JSON.stringify(lock));
      ' "$work/runtime"
      (cd "$work/runtime" && npm sbom --sbom-format cyclonedx --package-lock-only) >"$sbom"
      node -e '
        const { components = [] } = JSON.parse(require("node:fs").readFileSync(process.argv[1], "utf8"));
        const direct = Object.keys(require("./package.json").dependencies ?? {});
        const missing = direct.filter((name) => !components.some((component) => component.name === name));
        console.log(`${components.length} components`);
        if (components.length === 0) console.error("the SBOM is empty");
        if (missing.length > 0) console.error(`missing from the SBOM: ${missing.join(", ")}`);
        if (components.length === 0 || missing.length > 0) process.exit(1);
      ' "$sbom"

  - id: pack
    title: Create the tarball
    priority: high
    timeout: 2m
    dependsOn: [exports, licence-text]
    requires: [log_replication]
    run: |
      npm pack --silent --ignore-scripts --pack-destination ".raft-manager/work/$SWARM_ID"

  - id: contents
    title: Check the contents of the tarball
    dependsOn: [pack]
    requires: [consistency_verification]
    run: |
      cd ".raft-manager/work/$SWARM_ID"
      tar -tzf ./*.tgz | sort >contents.txt
      for wanted in package.json README.md LICENSE CHANGELOG.md dist/LICENSES.txt dist/bin/main.js dist/index.d.ts agents/raft-manager.md; do
        grep -qx "package/$wanted" contents.txt || { echo "$wanted is missing"; exit 1; }
      done
      if grep -E '^package/(test|src|bench|\.ci)/' contents.txt; then exit 1; fi
      echo "$(wc -l <contents.txt) files"

  - id: checksums
    title: Compute the checksums
    dependsOn: [pack, sbom, release-notes]
    requires: [consistency_verification]
    run: |
      cd ".raft-manager/work/$SWARM_ID"
      node -e '
        const { createHash } = require("node:crypto");
        const { readFileSync } = require("node:fs");
        for (const file of process.argv.slice(1)) {
          console.log(`${createHash("sha256").update(readFileSync(file)).digest("hex")}  ${file}`);
        }
      ' ./*.tgz sbom.json release-notes.md | tee SHA256SUMS

  - id: stage
    title: Copy the artifacts to the staging directory
    priority: high
    timeout: 30s
    retries: 2
    dependsOn: [contents, checksums]
    requires: [membership_changes]
    run: |
      # Simulates a remote that refuses the first connection, to demonstrate retries.
      if [ "$TASK_ATTEMPT" -eq 1 ]; then
        echo "staging is not available yet" >&2
        exit 75
      fi
      cd ".raft-manager/work/$SWARM_ID"
      mkdir -p staging
      cp ./*.tgz sbom.json release-notes.md SHA256SUMS staging/
      echo "$AGENT_ID staged $(find staging -type f | wc -l) files on attempt $TASK_ATTEMPT"

  - id: verify-staging
    title: Verify the staged files against the checksums
    dependsOn: [stage]
    requires: [consistency_verification]
    run: |
      cd ".raft-manager/work/$SWARM_ID/staging"
      node -e '
        const { createHash } = require("node:crypto");
        const { readFileSync } = require("node:fs");
        for (const file of process.argv.slice(1)) {
          console.log(`${createHash("sha256").update(readFileSync(file)).digest("hex")}  ${file}`);
        }
      ' ./*.tgz sbom.json release-notes.md | diff SHA256SUMS -
      echo "all checksums match"

  - id: ready
    title: Report that the release is ready
    priority: critical
    dependsOn: [verify-staging, file-sizes, leftovers, links]
    requires: [leader_election]
    run: |
      echo "$(node -p 'const m = require("./package.json"); `${m.name} ${m.version}`') is ready:"
      ls -l ".raft-manager/work/$SWARM_ID/staging" | awk 'NR > 1 { print "  " $9 " (" $5 " bytes)" }'
