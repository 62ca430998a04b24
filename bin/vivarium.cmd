@echo off
rem The vivarium command of a clone on Windows. Try: bin\vivarium --help
if not exist "%~dp0..\node_modules\node\bin\node.exe" (
  echo Vivarium is not installed yet. Run this first, in the root of the clone: npm run setup 1>&2
  exit /b 1
)
"%~dp0..\node_modules\node\bin\node.exe" --max-semi-space-size=4 "%~dp0..\tools\vivarium.mjs" %*
