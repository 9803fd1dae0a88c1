package grpcv2

// The methods of the protocol. The proto file has no package.
const (
	UnaryService  = "Request"
	UnaryMethod   = "request"
	StreamService = "BiRequestStream"
	StreamMethod  = "requestBiStream"
)

// The types of requests that clients send.
const (
	ServerCheck        = "ServerCheckRequest"
	HealthCheck        = "HealthCheckRequest"
	ConnectionSetup    = "ConnectionSetupRequest"
	InstanceType       = "InstanceRequest"
	BatchInstance      = "BatchInstanceRequest"
	PersistentInstance = "PersistentInstanceRequest"
	ServiceQuery       = "ServiceQueryRequest"
	SubscribeService   = "SubscribeServiceRequest"
	ServiceList        = "ServiceListRequest"
	FuzzyWatch         = "NamingFuzzyWatchRequest"
	ConfigQuery        = "ConfigQueryRequest"
	ConfigListen       = "ConfigBatchListenRequest"
	ConfigPublish      = "ConfigPublishRequest"
	ConfigRemove       = "ConfigRemoveRequest"
	ConfigFuzzyWatch   = "ConfigFuzzyWatchRequest"
)

// The types of answers to them.
const (
	ServerCheckResponse      = "ServerCheckResponse"
	HealthCheckResponse      = "HealthCheckResponse"
	ErrorResponse            = "ErrorResponse"
	InstanceResponse         = "InstanceResponse"
	BatchInstanceResponse    = "BatchInstanceResponse"
	QueryServiceResponse     = "QueryServiceResponse"
	SubscribeServiceResponse = "SubscribeServiceResponse"
	ServiceListResponse      = "ServiceListResponse"
	FuzzyWatchResponse       = "NamingFuzzyWatchResponse"
	ConfigQueryResponse      = "ConfigQueryResponse"
	ConfigListenResponse     = "ConfigChangeBatchListenResponse"
	ConfigPublishResponse    = "ConfigPublishResponse"
	ConfigRemoveResponse     = "ConfigRemoveResponse"
	ConfigFuzzyWatchResponse = "ConfigFuzzyWatchResponse"
)

// The types of requests that the server sends on the stream.
const (
	SetupAck          = "SetupAckRequest"
	NotifySubscriber  = "NotifySubscriberRequest"
	ClientDetection   = "ClientDetectionRequest"
	ConnectReset      = "ConnectResetRequest"
	FuzzyWatchSync    = "NamingFuzzyWatchSyncRequest"
	FuzzyWatchChange  = "NamingFuzzyWatchChangeNotifyRequest"
	ConfigNotify      = "ConfigChangeNotifyRequest"
	ConfigFuzzySync   = "ConfigFuzzyWatchSyncRequest"
	ConfigFuzzyChange = "ConfigFuzzyWatchChangeNotifyRequest"

	ClientConfigMetric = "ClientConfigMetricRequest"
)

// The types of the answers to these requests. FuzzyChangeResponse answers both requests of
// fuzzy watches.
const (
	NotifySubscriberResponse = "NotifySubscriberResponse"
	ClientDetectionResponse  = "ClientDetectionResponse"
	ConnectResetResponse     = "ConnectResetResponse"
	FuzzyChangeResponse      = "NamingFuzzyWatchChangeNotifyResponse"
	ConfigNotifyResponse     = "ConfigChangeNotifyResponse"
)

// The codes of the member errorCode.
const (
	CodeStarting     = 300
	CodeUnregistered = 301
	CodeNoHandler    = 302
	CodeInvalid      = 400
	// CodeForbidden makes SDKs log in again.
	CodeForbidden    = 403
	CodeNotFound     = 404
	CodeServerError  = 500
	CodeNotSupported = 501
	CodeBadRequest   = 502
	// CodeOverThreshold: the client makes too many requests.
	CodeOverThreshold = 503
	// CodeDisconnected: the connection has no client for naming, or no longer.
	CodeDisconnected = -401
	// CodeConfigNotFound shares its number with CodeStarting.
	CodeConfigNotFound = 300
	// CodeConfigBusy: the server cannot say now whether a configuration exists. SDKs use their
	// local copy.
	CodeConfigBusy = 400
	// CodePatternLimit and CodeMatchLimit: too many fuzzy watches, or too many
	// services that match one.
	CodePatternLimit = 50310
	CodeMatchLimit   = 50311
)

// The values of the member resultCode.
const (
	ResultSuccess = 200
	ResultFailure = 500
)

// The values of the member type of instance requests.
const (
	Register      = "registerInstance"
	Deregister    = "deregisterInstance"
	BatchRegister = "batchRegisterInstance"
)
