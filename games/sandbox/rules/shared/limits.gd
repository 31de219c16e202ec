class_name Limits
## Numbers that the rules and the client both need.

## How far from a character it can dig, build and open chests, in metres.
const REACH := 5.0
