class_name Limits
## Clients get a copy of this folder, so both sides can use its constants and formulas.

## How far a character can reach, in metres.
const REACH := 2.5
