# make_history.sh: a repository `ring` with six commits of lcr.py, the same on every machine
set -e
export GIT_CONFIG_GLOBAL=/dev/null
export GIT_AUTHOR_NAME=Ann GIT_AUTHOR_EMAIL=ann@example.org
export GIT_COMMITTER_NAME=Ann GIT_COMMITTER_EMAIL=ann@example.org

commit() { # the day, and the subject
  export GIT_AUTHOR_DATE="$1T12:00:00Z" GIT_COMMITTER_DATE="$1T12:00:00Z"
  git add --all
  git commit --quiet --message "$2"
}

git init --quiet ring
cd ring
cp ../lcr.py lcr.py
commit 2026-03-02 "Elect on a ring"
echo "import settings" >> lcr.py
commit 2026-03-03 "Import settings"
echo "DEBUG = False" > settings.py
commit 2026-03-04 "Add the missing file"
git mv lcr.py elect.py
commit 2026-03-05 "Rename the file"
sed '/send(NEXT, Token/p' elect.py > edited
mv edited elect.py
commit 2026-03-06 "Repeat the token"
echo "A ring election." > README
commit 2026-03-09 "Add a README"
