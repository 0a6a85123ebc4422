package inventory

// The codes of all problems that this package reports. They are API: scripts match on them and the
// documentation explains them. Never rename or reuse one.
const (
	CodeUnreadable         = "inventory-unreadable"
	CodeSyntax             = "inventory-syntax"
	CodeUnknownBlock       = "inventory-unknown-block"
	CodeUnknownAttribute   = "inventory-unknown-attribute"
	CodeDuplicateBlock     = "inventory-duplicate-block"
	CodeDuplicateAttribute = "inventory-duplicate-attribute"
	CodeDuplicateName      = "inventory-duplicate-name"
	CodeDuplicateAddress   = "inventory-duplicate-address"
	CodeBlockName          = "inventory-block-name" // a label is missing, or there is one too many
	CodeMissingAttribute   = "inventory-missing-attribute"
	CodeWrongType          = "inventory-wrong-type"
	CodeExpression         = "inventory-expression"
	CodeSensitive          = "inventory-sensitive" // a secret value in an attribute that is shown
	CodeEmpty              = "inventory-empty"
	CodeChoice             = "inventory-choice" // not one of the allowed words
	CodeName               = "inventory-name"
	CodeLabel              = "inventory-label"
	CodeAddress            = "inventory-address"
	CodeCIDR               = "inventory-cidr"
	CodeCIDRNotMasked      = "inventory-cidr-not-masked"
	CodeCIDROverlap        = "inventory-cidr-overlap"
	CodeAddressInCIDR      = "inventory-address-in-cidr"
	CodeVersion            = "inventory-version"
	CodeEndpoint           = "inventory-endpoint"
	CodeQuantity           = "inventory-quantity"
	CodeDuration           = "inventory-duration"
	CodeOutOfRange         = "inventory-out-of-range"
	CodeASNumber           = "inventory-as-number"
	CodeBlockSize          = "inventory-block-size"
	CodeBlockSizeTooBig    = "inventory-block-size-too-big" // larger than the pod network
	CodeSeveralClusters    = "inventory-several-clusters"
	CodeNoCluster          = "inventory-no-cluster"
	CodeNoMasters          = "inventory-no-masters"
	CodeUnknownMaster      = "inventory-unknown-master"  // in cluster.masters, but without a kube_master block
	CodeUnlistedMaster     = "inventory-unlisted-master" // a kube_master block that is not in cluster.masters
	CodeNotPinned          = "inventory-not-pinned"      // the cluster block does not list its masters
	CodeRouteReflectors    = "inventory-route-reflectors"
	CodeWaiver             = "inventory-waiver" // unknown check or host, or the same waiver twice
	CodeThreshold          = "inventory-threshold"
	CodeDate               = "inventory-date"
	CodeWait               = "inventory-wait"      // wait is set for a BIG-IP that drover configures
	CodeRecipient          = "inventory-recipient" // a public key that backups cannot be encrypted for
	CodePath               = "inventory-path"      // a path on a host that is not absolute
	CodeURL                = "inventory-url"
	CodeHostKey            = "inventory-host-key"
	CodeTaint              = "inventory-taint"
	CodeFlag               = "inventory-flag"
	CodeModelled           = "inventory-modelled"        // a setting or flag that has its own attribute
	CodeRelied             = "inventory-relied"          // a flag that drover sets and relies on
	CodeProtection         = "inventory-protection"      // a setting that weakens the cluster, and is not waived
	CodeRetiredSetting     = "inventory-retired-setting" // a flag that only an earlier version of the program has
	CodeUnknownSetting     = "inventory-unknown-setting" // a flag or field that the program does not have
	CodeUnused             = "inventory-unused"          // an attribute that has no effect in its block
	CodeForEach            = "inventory-for-each"
	CodeVariableType       = "inventory-variable-type"
	CodeVariableUnset      = "inventory-variable-unset"
	CodeUnknownVariable    = "inventory-unknown-variable"
	CodeCircle             = "inventory-circle" // locals that refer to each other in a cycle
	CodeCertname           = "inventory-certname"
	CodeFact               = "inventory-fact" // not the path of a fact
	CodeCertificate        = "inventory-certificate"
	CodeServices           = "inventory-services" // services blocks that contradict each other
)
